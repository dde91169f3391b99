/* SPDX-License-Identifier: GPL-2.0-or-later */
/* One valid input for each reader of s3_replies_fuzz. */
#include <string.h>

#include "common/cl_types.h"
#include "tests/fuzz/corpus.h"

#define PACK                                                                                       \
	"<Key>a+b/data/01/0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef</Key>"
#define TIME "<LastModified>2009-10-12T17:50:30.000Z</LastModified>"

void corpus_s3(void)
{
	static const char *const texts[] = {
		"<ListVersionsResult><EncodingType>url</EncodingType><IsTruncated>true</"
		"IsTruncated>"
		"<NextKeyMarker>a%00</NextKeyMarker><NextVersionIdMarker>1</NextVersionIdMarker>"
		"<DeleteMarker>" PACK TIME "<VersionId>2+</VersionId><IsLatest>true</IsLatest>"
		"</DeleteMarker><Version>" PACK TIME "<VersionId>1</VersionId><Size>4</Size>"
		"<ETag>&quot;e&quot;</ETag></Version></ListVersionsResult>",
		"<ListBucketResult><IsTruncated>true</IsTruncated><NextContinuationToken>x="
		"</NextContinuationToken><Contents><Key>a b/config</Key>" TIME "<Size>1</Size>"
		"</Contents></ListBucketResult>",
		"<Error><Code>SlowDown</Code><Message>m</Message><Region>eu-west-1</Region></"
		"Error>",
		"<ObjectLockConfiguration><ObjectLockEnabled>Enabled</ObjectLockEnabled>"
		"</ObjectLockConfiguration>",
		"<LegalHold><Status>ON</Status></LegalHold>",
		"<Retention><Mode>COMPLIANCE</Mode><RetainUntilDate>2030-01-01T00:00:00Z"
		"</RetainUntilDate></Retention>",
		"<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><And><Prefix>a"
		"</Prefix></And></Filter><Expiration><Days>1</Days></Expiration><Transition>"
		"<StorageClass>GLACIER</StorageClass></Transition></Rule></LifecycleConfiguration>",
		"bytes 0-9/443",
		"s3:https://s3.eu-west-1.example.com:9000/bucket/a/b",
		"s3://[::1]/bucket",
	};

	for (size_t i = 0; i < CL_ARRAY_LEN(texts); i++)
		corpus_write("s3_replies_fuzz", texts[i], strlen(texts[i]));
}

// SPDX-License-Identifier: Apache-2.0
using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Rpc.Internal;

namespace Swarm.Rpc.Tests;

public sealed class CertificateFuzzTests
{
    [Fact]
    public Task Chains_NeverThrow_AndForgedOnesAreRejected() => Fuzzer.RunAsync(static () => Task.FromResult<IFuzzTarget>(new Target()));

    // The input is a DER certificate chain. The keys are fixed so that the examples are valid in every process.
    private sealed class Target : IFuzzTarget
    {
        private const string CorruptSubject = """
            MIIBgzCCASmgAwIBAgIBBDAKBggqhkjOPQQDAjARMQ8wDQYDVQQDEwZtaWRkbGUwHhcNMzAwNTE2MTIwMDAwWhcNMzAwNf///38wMDAwWjA1MRAwDgYDVQQK
            EwdjCnVzdGVyMRUwEwYDVQQLEwxzd2FybS13b3JrZXIxCjAIBgNVBAMTAWIwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAA0zMDA1MTgxMjAwMDBaMBExDzAN
            BgNVBAMTBm1pZGRsZNgsjJnp08lfkkW6myeYLJrqjsHblLGcRHlZQsDrIqoyo04wTDAMBgNVHRMBAf8EAjAAMA4GA1UdDwEB/wQEAwIHgDATBgNVHSUEDDAK
            BggrBgEFBQcDAjAXBgNVHREEEDAOggxzd2FybS13b3JrZXIwCgYIKoZIzj0EAwIDSAAwRQIhAJYEVj3kBAVfHOiQfXnfs6inyE/YLj8iJv7LEpabHCQEAiA8
            QPJkV1SuS++xt4PFOb04w3T0vyjKOrvzFSsNbBPUcjCCAWEwggEGoAMCAQICAQIwCgYIKoZIzj0EAwIwDzENMAsGA1UEAxMEcm9vAIAeFw0zMDA1MTYxMjAw
            MDBaFwRzED7DCzzPV9quCOk1NK7xRKNZQM9ru6EqDPfL1dZaZTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABFUPRxAD89+Xw99QaseX9nIfsaH7e49vg9Ik
            SYplyI4kE2CT1wEuUJpzcVy9CwCjzA/0tcAbP/oZarH7MnBJuOajUTBPMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgIEMBMGA1UdJQQMMAoGCCsG
            AQUFBwMCMBcGA1UdEQQQMA6CDHN3WmFybS13b3JrZXIwCgYIKoZIzj0EAwIDSQAwRgIhAJrg2zlNH+z74lxqZzX2YKcs0JSUlJSUlJSUlJSUlJSUlJSSLX7e
            uen7OhBfll5Q0AIhANgJxmTShVChTm5qVsi2PPfAQ5IZNiIM33CJyJGsCNxp
            """;

        private const string CorruptNames = """
            MIIBgzCCASmgAwIBAgIBBDAKBggqhkjOPQQDAjARMQ8wDQYDVQQDEwZtaWRkbGUwHhcNMzAwNTE2MTIwMDAwWhcNMzAwNTE4MTIwMDAwWjA1MRAwDgYDZAQK
            EwdjbHVzdGVyMRUwEwYDVQQLEwxzd2FybS13b3JrZXIxCjAIBgNVBAMTAWIwWTATBgcqhkjOPQIBBggqhkjOPQMBBwNCAARzED4CADzPV9quCOk1NK7xRKNZ
            QM9ru6EqDPfL1dZaZNgsjJnp08RfkkW6myeYLJrqjsHblLGcRHlZQsDrIqoyo04wTDAMBgNVHRMBAf8EAjAAMA4GA1UdDwEB/wQEAwIHgDATBgNVHSUEDDAK
            BggrBgEFBQcDAjAXBgNVHREEEDAOggxzdwAAAP93b3JrZXIwCgYIKoZIzj0EAwIDSAAwRQIhAJYEVj3kBAVfHOiQfXnfs6inyE/YLj8iSf7LEpabHCQEAiA8
            QPJkV1SuS++xt4PFOb04w3T0vyjKOrvzFSsNbBPUcjCCAWEwggEGoAMCAQICAQIwCgYIKoZIzj0EAwIwDzENMAsGA1UEAxMEcm9vdDAeFw0zMDA1MTYxMjAw
            MDBaFw0zMDA1MTgxMjAwMDBaMBExDzANBgNVBAMTBm1pZGRsZTBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABFUPRxAD89+Xw99QaseX9nIfsaH7e49vg9Ik
            SYplyI4kE2CT1wEuUJpzcVy9CwCjzA/0tcAbP/oZarH7MnA2uOajUTBPMA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgIEMBMGA1UdJQQMMAoGCCsG
            AQUFBwMCMBcGA1UdEQQQMA6CDHN3YXJtLXdvcmtlcjAKBggqhkjOPQQDAgNJADBGAiEAmuDbOU0f7PviXGpnNfZgpyzQki1+3rnp+zoQX5ZeUNACIQDYCcZk
            0oVQoU5ualbItjz3wEOSGTYiDN9wiciRrAjcaQ==
            """;

        private readonly X509Certificate2 _root = Issue("CN=root", 1, "CN=root", 1);
        private readonly X509Certificate2 _middle = Issue("CN=middle", 2, "CN=root", 1);
        private readonly X509Certificate2 _direct = Issue("CN=a, OU=swarm-worker, O=cluster", 3, "CN=root", 1);
        private readonly X509Certificate2 _indirect = Issue("CN=b, OU=swarm-worker, O=cluster", 4, "CN=middle", 2);

        public IEnumerable<byte[]> Examples =>
            [
                _direct.RawData,
                [.. _indirect.RawData, .. _middle.RawData],
                [.. _direct.RawData, .. _root.RawData],
                Convert.FromBase64String(CorruptSubject),
                Convert.FromBase64String(CorruptNames),
            ];

        public Task CheckAsync(byte[] input)
        {
            List<X509Certificate2> chain = Read(input);
            if (chain is [var leaf, ..])
            {
                // The server also logs the subject of a rejected certificate.
                string? problem = CertificatePathValidator.FindProblem(leaf, chain[1..], [_root], CertificatePurpose.Client, TestTime.Now);
                _ = CertificateSubject.Read(leaf);
                _ = CertificatePathValidator.HasName(leaf, "swarm-manager");
                Assert.True(
                    problem is not null
                        || new[] { _root, _middle, _direct, _indirect }.Any(real => Signed(real).SequenceEqual(Signed(leaf)))
                );
            }

            chain.ForEach(static certificate => certificate.Dispose());
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;

        private static ReadOnlySpan<byte> Signed(X509Certificate2 certificate) =>
            new AsnReader(certificate.RawData, AsnEncodingRules.BER).ReadSequence().ReadEncodedValue().Span;

        private static List<X509Certificate2> Read(byte[] input)
        {
            var chain = new List<X509Certificate2>();
            try
            {
                for (var reader = new AsnReader(input, AsnEncodingRules.BER); reader.HasData; )
                {
                    chain.Add(X509CertificateLoader.LoadCertificate(reader.ReadEncodedValue().Span));
                }
            }
            catch (Exception e) when (e is AsnContentException or CryptographicException)
            {
                // TLS rejects such bytes.
            }

            return chain;
        }

        private static ECDsa CreateKey(byte number) =>
            ECDsa.Create(new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = [.. Enumerable.Repeat(number, 32)] });

        private static X509Certificate2 Issue(string subject, byte key, string issuer, byte issuerKey)
        {
            using ECDsa own = CreateKey(key),
                signer = CreateKey(issuerKey);
            bool isAuthority = !subject.Contains("OU=", StringComparison.Ordinal);
            var names = new SubjectAlternativeNameBuilder();
            names.AddDnsName("swarm-worker");
            var request = new CertificateRequest(subject, own, HashAlgorithmName.SHA256)
            {
                CertificateExtensions =
                {
                    new X509BasicConstraintsExtension(isAuthority, false, 0, true),
                    new X509KeyUsageExtension(isAuthority ? X509KeyUsageFlags.KeyCertSign : X509KeyUsageFlags.DigitalSignature, true),
                    new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.2")], false),
                    names.Build(),
                },
            };
            return request.Create(
                new X500DistinguishedName(issuer),
                X509SignatureGenerator.CreateForECDsa(signer),
                TestTime.Now.AddDays(-1),
                TestTime.Now.AddDays(1),
                [key]
            );
        }
    }
}

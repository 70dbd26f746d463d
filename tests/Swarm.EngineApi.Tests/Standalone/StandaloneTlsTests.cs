// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.EngineApi.Tests.Standalone.Support;
using Swarm.Unix;

namespace Swarm.EngineApi.Tests.Standalone;

/// <summary>Connects to an engine that requires a client certificate.</summary>
public sealed class StandaloneTlsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-tls-").FullName;
    private readonly TestCertificateAuthority _authority = new();

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Engine_ThatRequiresACertificate_GetsTheFilesOfTheOption()
    {
        using X509Certificate2 client = _authority.Issue("client");
        using X509Certificate2 server = _authority.Issue("127.0.0.1");
        File.WriteAllText(Path.Combine(_directory, "ca.pem"), _authority.Certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_directory, "cert.pem"), client.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_directory, "key.pem"), client.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem());
        string caller = "";
        var engine = new FakeEngine("node-1")
        {
            Tls = new HttpsConnectionAdapterOptions
            {
                ServerCertificate = TlsKeys.Prepare(server),
                ClientCertificateMode = ClientCertificateMode.RequireCertificate,
                ClientCertificateValidation = (certificate, _, _) =>
                {
                    caller = certificate.Subject;
                    return true;
                },
            },
        };

        await using StandaloneApp app = await StandaloneApp.StartAsync([engine], options => options.CertificateDirectory = _directory);
        await app.WaitAsync(engine, EngineState.Ready);
        await app.CreateAsync("web");

        Assert.Equal((200, "/web on node-1"), await app.GetAsync("/containers/web/logs"));
        Assert.Equal("CN=client", caller);
    }
}

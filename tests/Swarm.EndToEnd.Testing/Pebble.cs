// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography.X509Certificates;

namespace Swarm.EndToEnd.Testing;

/// <summary>Runs Pebble, the Let's Encrypt test CA, and its DNS server. Pebble is configured to reject 30% of valid nonces.</summary>
public sealed class Pebble : IAsyncDisposable
{
    private readonly Func<string[], string[]> _inNetwork;
    private readonly string _directory;
    private readonly int _port = TestPorts.Take();
    private readonly int _management = TestPorts.Take();
    private readonly int _dnsManagement = TestPorts.Take();
    private readonly NodeProcess _dns;
    private readonly NodeProcess _ca;

    /// <summary>Starts both servers. Call <see cref="WaitAsync"/> before using them.</summary>
    /// <param name="directory">The directory for configuration and certificate files.</param>
    /// <param name="address">The address that all host names initially resolve to.</param>
    /// <param name="httpPort">The port on which HTTP challenges are validated.</param>
    /// <param name="validSeconds">The lifetime of issued certificates, in seconds.</param>
    /// <param name="inNetwork">Wraps a command to run it in another network namespace.</param>
    /// <param name="program">The CA's executable.</param>
    public Pebble(
        string directory,
        string address,
        int httpPort,
        int validSeconds,
        Func<string[], string[]>? inNetwork = null,
        string program = "pebble"
    )
    {
        _directory = directory;
        _inNetwork = inNetwork ?? (static command => command);
        using var root = new TestCertificateAuthority();
        using X509Certificate2 server = root.Issue("127.0.0.1");
        File.WriteAllText(TlsRoot, root.Certificate.ExportCertificatePem());
        File.WriteAllText(
            PathOf("server.pem"),
            $"{server.ExportCertificatePem()}\n{server.GetECDsaPrivateKey()!.ExportPkcs8PrivateKeyPem()}\n"
        );
        File.WriteAllText(
            PathOf("config.json"),
            $$"""
            { "pebble": {
              "listenAddress": "127.0.0.1:{{_port}}", "managementListenAddress": "127.0.0.1:{{_management}}", "httpPort": {{httpPort}},
              "certificate": "{{PathOf("server.pem")}}", "privateKey": "{{PathOf(
                "server.pem"
            )}}", "certificateValidityPeriod": {{validSeconds}}
            } }
            """
        );
        string dns = $"127.0.0.1:{TestPorts.Take()}";
        _dns = Start(
            "pebble-challtestsrv",
            "-defaultIPv4",
            address,
            "-defaultIPv6=",
            "-dns01",
            dns,
            "-http01=",
            "-https01=",
            "-tlsalpn01=",
            "-management",
            $"127.0.0.1:{_dnsManagement}"
        );
        _ca = Start(
            "env",
            "PEBBLE_VA_NOSLEEP=1",
            "PEBBLE_WFE_NONCEREJECT=30",
            program,
            "-strict",
            "-config",
            PathOf("config.json"),
            "-dnsserver",
            dns
        );
    }

    /// <summary>Gets the ACME directory URL.</summary>
    public string Url => $"https://127.0.0.1:{_port}/dir";

    /// <summary>Gets the path to the root certificate to trust when connecting to the CA.</summary>
    public string TlsRoot => PathOf("tls-root.pem");

    /// <summary>Gets the path to the root certificate that issued certificates chain to.</summary>
    public string IssuingRoot => PathOf("issuing-root.pem");

    public string Output => _ca.Output;

    /// <summary>Waits until both servers respond.</summary>
    public Task WaitAsync() =>
        Eventually.TrueAsync(
            "pebble responds",
            async () =>
                await CurlAsync("-o", IssuingRoot, $"https://127.0.0.1:{_management}/roots/0")
                && await CurlAsync(Url)
                && await CurlAsync("-d", """{"host":"none"}""", $"http://127.0.0.1:{_dnsManagement}/clear-a"),
            () => Task.FromResult($"{_dns.Output}\n{Output}")
        );

    /// <summary>Changes the address that all host names resolve to.</summary>
    public Task SetAddressAsync(string address) =>
        Eventually.TrueAsync("the DNS server responds", () =>
            CurlAsync("-d", $$"""{"ip":"{{address}}"}""", $"http://127.0.0.1:{_dnsManagement}/set-default-ipv4")
        );

    public async ValueTask DisposeAsync()
    {
        await _ca.DisposeAsync();
        await _dns.DisposeAsync();
    }

    private string PathOf(string name) => Path.Combine(_directory, "pebble-" + name);

    private NodeProcess Start(params string[] command)
    {
        command = _inNetwork(command);
        return NodeProcess.StartProgram(command[0], [], command[1..]);
    }

    private async Task<bool> CurlAsync(params string[] arguments)
    {
        string[] command = _inNetwork(["curl", "-sf", "--noproxy", "*", "--cacert", TlsRoot, .. arguments]);
        return (await Tool.RunProgramAsync(command[0], null, command[1..])).ExitCode == 0;
    }
}

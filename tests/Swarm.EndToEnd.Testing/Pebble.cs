// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography.X509Certificates;

namespace Swarm.EndToEnd.Testing;

/// <summary>Pebble, the authority for tests of Let's Encrypt, with its DNS server. It rejects 30 % of all valid nonces.</summary>
public sealed class Pebble : IAsyncDisposable
{
    private readonly Func<string[], string[]> _inNetwork;
    private readonly string _directory;
    private readonly int _port = TestPorts.Take();
    private readonly int _management = TestPorts.Take();
    private readonly int _dnsManagement = TestPorts.Take();
    private readonly NodeProcess _dns;
    private readonly NodeProcess _authority;

    /// <summary>Starts the programs. Then call <see cref="WaitAsync"/>.</summary>
    /// <param name="directory">A directory for their files.</param>
    /// <param name="address">The address to which all names lead at first.</param>
    /// <param name="httpPort">The port that gets the challenges.</param>
    /// <param name="validSeconds">The validity of the certificates.</param>
    /// <param name="inNetwork">Changes a command, so that it runs in another network namespace.</param>
    public Pebble(string directory, string address, int httpPort, int validSeconds, Func<string[], string[]>? inNetwork = null)
    {
        _directory = directory;
        _inNetwork = inNetwork ?? (static command => command);
        using var root = new TestAuthority();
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
        _authority = Start(
            "env",
            "PEBBLE_VA_NOSLEEP=1",
            "PEBBLE_WFE_NONCEREJECT=30",
            "pebble",
            "-strict",
            "-config",
            PathOf("config.json"),
            "-dnsserver",
            dns
        );
    }

    /// <summary>Gets the address of the authority's directory.</summary>
    public string Url => $"https://127.0.0.1:{_port}/dir";

    /// <summary>Gets the file with the root for connections to the authority.</summary>
    public string TlsRoot => PathOf("tls-root.pem");

    /// <summary>Gets the file with the root of the certificates that the authority issues.</summary>
    public string IssuingRoot => PathOf("issuing-root.pem");

    public string Output => _authority.Output;

    /// <summary>Waits until both programs respond.</summary>
    public Task WaitAsync() =>
        Eventually.TrueAsync(
            "pebble responds",
            async () =>
                await CurlAsync("-o", IssuingRoot, $"https://127.0.0.1:{_management}/roots/0")
                && await CurlAsync(Url)
                && await CurlAsync("-d", """{"host":"none"}""", $"http://127.0.0.1:{_dnsManagement}/clear-a"),
            () => Task.FromResult($"{_dns.Output}\n{Output}")
        );

    /// <summary>Lets all names lead to another address.</summary>
    public Task SetAddressAsync(string address) =>
        Eventually.TrueAsync("the DNS server responds", () =>
            CurlAsync("-d", $$"""{"ip":"{{address}}"}""", $"http://127.0.0.1:{_dnsManagement}/set-default-ipv4")
        );

    public async ValueTask DisposeAsync()
    {
        await _authority.DisposeAsync();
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

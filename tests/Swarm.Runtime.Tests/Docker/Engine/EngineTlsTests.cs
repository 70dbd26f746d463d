// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Internal;
using Swarm.Unix;

namespace Swarm.Runtime.Docker.Tests.Engine;

using Process = System.Diagnostics.Process;

public sealed class EngineTlsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-").FullName;
    private readonly TestCertificateAuthority _authority = new();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Describe_EngineThatWantsACertificate_GetsTheOneOfTheFiles()
    {
        string? caller = null;
        PutCa(_authority);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine(name => caller = name);

        Assert.Equal("host", await DescribeAsync(fake));
        Assert.Equal("CN=me", caller);
        Assert.All(fake.Calls, call => Assert.Equal($"localhost:{fake.Endpoint.Port}", call.Headers["Host"]));
    }

    [Fact]
    public async Task Describe_HttpsEndpoint_SpeaksTls()
    {
        PutCa(_authority);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine();

        Assert.Equal("host", await DescribeAsync(fake, new UriBuilder(fake.Endpoint) { Scheme = "https" }.Uri));
    }

    [Fact]
    public async Task Connect_EngineThatWantsACertificate_IsEncrypted()
    {
        string? caller = null;
        PutCa(_authority);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine(name => caller = name);
        var connector = new DockerEngineConnector(Options(fake, null));

        await using Stream connection = await connector.ConnectAsync(Cancel);
        await connection.WriteAsync("GET /info HTTP/1.1\r\nHost: docker\r\n\r\n"u8.ToArray(), Cancel);
        using var reader = new StreamReader(connection);

        Assert.EndsWith("""{"Name":"host","NCPU":2}""", await reader.ReadToEndAsync(Cancel), StringComparison.Ordinal);
        Assert.Equal("CN=me", caller);
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs("bash", "curl")]
    public async Task EngineCurlOfTheTour_EngineThatWantsACertificate_IsAnsweredAsTheExecutorIs()
    {
        string? caller = null;
        PutCa(_authority);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine(name => caller = name);
        using var other = new TestCertificateAuthority("other");

        Assert.Equal((0, """{"Name":"host","NCPU":2}"""), await CurlAsync(fake));
        Assert.Equal("CN=me", caller);
        PutCa(other);
        Assert.Equal((60, ""), await CurlAsync(fake));
    }

    [Fact]
    public async Task Describe_EngineOfAnotherCa_IsNotTrusted()
    {
        using var other = new TestCertificateAuthority("other");
        PutCa(other);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine();

        string text = await ErrorAsync(fake);
        Assert.Contains("cannot be reached: its certificate is not valid: ", text, StringComparison.Ordinal);
        Assert.Contains("DOCKER_CERT_PATH", text, StringComparison.Ordinal);
        Assert.Empty(fake.Calls);
    }

    [Fact]
    public async Task Describe_EngineOfAnotherName_IsNotTrusted()
    {
        PutCa(_authority);
        PutCaller(_authority, "me");
        await using FakeEngine fake = Engine(name: "elsewhere");

        Assert.Contains("its certificate is not valid: ", await ErrorAsync(fake), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Describe_EngineThatWantsACertificateAndGetsNone_SaysWhatIsMissing()
    {
        PutCa(_authority);
        await using FakeEngine fake = Engine();

        string text = await ErrorAsync(fake);
        Assert.Contains("cannot be reached: ", text, StringComparison.Ordinal);
        Assert.Contains("cert.pem and key.pem", text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Describe_EngineThatSpeaksNoTls_SaysSo()
    {
        PutCa(_authority);
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Task answer = AnswerAsync();
        await using var executor = new DockerExecutor(
            new DockerExecutorOptions
            {
                Endpoint = new Uri($"tcp://localhost:{((IPEndPoint)listener.LocalEndpoint).Port}"),
                CertificateDirectory = _directory,
            }
        );

        Assert.Contains("may not use TLS", await ErrorOfAsync(executor), StringComparison.Ordinal);
        await answer;

        async Task AnswerAsync()
        {
            using TcpClient caller = await listener.AcceptTcpClientAsync(Cancel);
            await caller.GetStream().ReadExactlyAsync(new byte[1], Cancel);
            await caller.GetStream().WriteAsync("HTTP/1.1 400 Bad Request\r\nContent-Length: 0\r\n\r\n"u8.ToArray(), Cancel);
        }
    }

    [Fact]
    public async Task Describe_PlainCallOfAnEngineWithTls_SaysWhatToSet()
    {
        await using var fake = new FakeEngine(
            static call => call.RawAsync("HTTP/1.0 400 Bad Request\r\n\r\nClient sent an HTTP request to an HTTPS server.\n"),
            isTcp: true
        )
        {
            HangsOnVersion = true,
        };
        DockerExecutorOptions options = fake.Options();
        await using var executor = new DockerExecutor(options);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        Assert.Contains("it uses TLS. Set DOCKER_TLS_VERIFY and DOCKER_CERT_PATH", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Reconnect_RebuildsTheClientOnlyAfterACertificateRenewal()
    {
        PutCa(_authority);
        PutCaller(_authority, "old");
        await using FakeEngine fake = Engine();
        using var access = new EngineAccess(Options(fake, null), TimeProvider.System);
        EngineSession first = await access.ConnectAsync(Cancel);
        access.Invalidate();
        Assert.Same(first.Client, (await access.ConnectAsync(Cancel)).Client);

        PutCaller(_authority, "renewed");
        access.Invalidate();
        Assert.NotSame(first.Client, (await access.ConnectAsync(Cancel)).Client);
    }

    [Theory]
    [InlineData(null, "the directory does not exist")]
    [InlineData("cert.pem", "it contains cert.pem but no key.pem")]
    [InlineData("key.pem", "it contains key.pem but no cert.pem")]
    [InlineData("ca.pem", "ca.pem contains no certificate")]
    public async Task Describe_FilesThatCannotBeUsed_AreNamed(string? file, string text)
    {
        string directory = file is null ? Path.Combine(_directory, "none") : _directory;
        if (file is not null)
        {
            await File.WriteAllTextAsync(Path.Combine(_directory, file), "what?", Cancel);
        }

        await using var executor = new DockerExecutor(
            new DockerExecutorOptions { Endpoint = new Uri("tcp://localhost"), CertificateDirectory = directory }
        );

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.Contains(
            $"cannot use the certificates for the Docker Engine in {directory}: {text}",
            error.Message,
            StringComparison.Ordinal
        );
    }

    public void Dispose()
    {
        _authority.Dispose();
        Directory.Delete(_directory, recursive: true);
    }

    private static async Task<string> ErrorOfAsync(DockerExecutor executor)
    {
        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => executor.DescribeAsync(Cancel));
        Assert.Equal(SwarmErrorCode.Unavailable, error.Code);
        return error.Message;
    }

    private FakeEngine Engine(Action<string?>? caller = null, string name = "localhost") =>
        new(
            static call => call.JsonAsync("""{"Name":"host","NCPU":2}"""),
            tls: new SslServerAuthenticationOptions
            {
                ServerCertificate = TlsKeys.Prepare(_authority.Issue(name)),
                ClientCertificateRequired = true,
                RemoteCertificateValidationCallback = (_, certificate, _, _) =>
                {
                    caller?.Invoke(certificate?.Subject);
                    return certificate is not null;
                },
            }
        );

    private void PutCa(TestCertificateAuthority authority) =>
        File.WriteAllText(Path.Combine(_directory, "ca.pem"), authority.Certificate.ExportCertificatePem());

    private void PutCaller(TestCertificateAuthority authority, string name)
    {
        using X509Certificate2 own = authority.Issue(name);
        using ECDsa key = own.GetECDsaPrivateKey()!;
        File.WriteAllText(Path.Combine(_directory, "cert.pem"), own.ExportCertificatePem());
        File.WriteAllText(Path.Combine(_directory, "key.pem"), key.ExportPkcs8PrivateKeyPem());
    }

    private async Task<(int Exit, string Output)> CurlAsync(FakeEngine fake)
    {
        string script = Path.Combine(TestMachine.Repository, "eng", "lib", "docker.sh");
        var start = new ProcessStartInfo("bash", ["-c", $". '{script}'; engine_curl '{fake.Endpoint.OriginalString}' /info"])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["DOCKER_TLS_VERIFY"] = "1", ["DOCKER_CERT_PATH"] = _directory },
        };
        using Process curl = Process.Start(start)!;
        Task<string> errors = curl.StandardError.ReadToEndAsync(Cancel);
        string output = await curl.StandardOutput.ReadToEndAsync(Cancel);
        await Task.WhenAll(errors, curl.WaitForExitAsync(Cancel));
        return (curl.ExitCode, output);
    }

    private async Task<string> DescribeAsync(FakeEngine fake, Uri? endpoint = null)
    {
        await using var executor = new DockerExecutor(Options(fake, endpoint));
        return (await executor.DescribeAsync(Cancel)).Hostname;
    }

    private async Task<string> ErrorAsync(FakeEngine fake)
    {
        await using var executor = new DockerExecutor(Options(fake, null));
        return await ErrorOfAsync(executor);
    }

    private DockerExecutorOptions Options(FakeEngine fake, Uri? endpoint)
    {
        DockerExecutorOptions options = fake.Options();
        options.Endpoint = endpoint ?? options.Endpoint;
        options.CertificateDirectory = _directory;
        return options;
    }
}

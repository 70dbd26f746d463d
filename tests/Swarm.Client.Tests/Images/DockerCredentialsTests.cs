// SPDX-License-Identifier: Apache-2.0
using System.Runtime.Versioning;
using Swarm.Core;

namespace Swarm.Client.Tests.Images;

/// <summary>Tests the credentials stored by <c>docker login</c>.</summary>
public sealed class DockerCredentialsTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("swarm-credentials-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("nginx", "hub")]
    [InlineData("me/app", "hub")]
    [InlineData("registry.example.com/app", "own")]
    [InlineData("old.example.com/app", "old")]
    [InlineData("other.example.com/app", null)]
    public async Task Find_Image_ReturnsTheUserOfItsRegistry(string image, string? user)
    {
        Write(
            $$"""
            {"auths":{
              "https://index.docker.io/v1/":{"auth":"{{Auth("hub")}}"},
              "registry.example.com":{"auth":"{{Auth("own")}}"},
              "https://old.example.com/v1/":{"auth":"{{Auth("old")}}"} } }
            """
        );

        RegistryCredentials? found = await DockerCredentials.FindAsync(image, _folder, TestContext.Current.CancellationToken);

        Assert.Equal(user, found?.Username);
        Assert.True(found is null || found.Password == "secret");
    }

    [Fact]
    public async Task Find_WithoutFile_ReturnsNothing() =>
        Assert.Null(await DockerCredentials.FindAsync("nginx", _folder, TestContext.Current.CancellationToken));

    [Fact]
    public async Task Find_WithInvalidFile_NamesIt()
    {
        Write("no json");

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            DockerCredentials.FindAsync("nginx", _folder, TestContext.Current.CancellationToken)
        );

        Assert.Contains(Path.Combine(_folder, "config.json"), e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [Level(TestLevel.Long)]
    [SupportedOSPlatform("linux")]
    [InlineData("""echo "{\"Username\":\"me\",\"Secret\":\"$1 $(cat)\"}" """, "me", "get example.com", "")]
    [InlineData("""cat >/dev/null; echo '{"Username":"<token>","Secret":"abc"}'""", "", "", "abc")]
    [InlineData("echo credentials not found in native keychain; exit 1", "file", "secret", "")]
    public async Task Find_WithAHelper_UsesItsResponse_OrTheFileIfItHasNone(string script, string user, string password, string token)
    {
        RegistryCredentials? found = await FindWithHelperAsync(script, TestContext.Current.CancellationToken);

        Assert.Equal((user, password, token), (found!.Username, found.Password, found.IdentityToken));
    }

    [Theory]
    [Level(TestLevel.Long)]
    [SupportedOSPlatform("linux")]
    [InlineData("echo the keychain is locked >&2; exit 1", "the keychain is locked")]
    [InlineData("exec yes", "limit of 256 KiB")]
    [InlineData("exec yes >&2", "limit of 256 KiB")]
    public async Task Find_WithAFailingHelper_NamesTheCause(string script, string cause)
    {
        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            FindWithHelperAsync(script, TestContext.Current.CancellationToken)
        );

        MessageAssert.Mentions(e.Message, "docker-credential-test", cause);
    }

    [Fact]
    [Level(TestLevel.Long)]
    [SupportedOSPlatform("linux")]
    public async Task Find_Canceled_KillsTheHelper()
    {
        string file = Path.Combine(_folder, "pid");
        using var cancel = new CancellationTokenSource();
        Task finding = FindWithHelperAsync($"echo $$ >{file}.new; mv {file}.new {file}; exec sleep 600", cancel.Token);
        await Eventually.TrueAsync("the helper runs", () => Task.FromResult(File.Exists(file)));

        await cancel.CancelAsync();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => finding);
        Assert.False(Directory.Exists($"/proc/{File.ReadAllText(file).Trim()}"));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public async Task Find_LoginInTheEnvironment_WinsOverTheFile()
    {
        Write($$"""{"auths":{"ci.example.com":{"auth":"{{Auth("file")}}"} } }""");
        Environment.SetEnvironmentVariable("DOCKER_AUTH_CONFIG", $$"""{"auths":{"ci.example.com":{"auth":"{{Auth("ci")}}"} } }""");
        try
        {
            Assert.Equal("ci", (await DockerCredentials.FindAsync("ci.example.com/app", _folder))?.Username);
        }
        finally
        {
            Environment.SetEnvironmentVariable("DOCKER_AUTH_CONFIG", null);
        }
    }

    [Theory]
    [InlineData("", null)]
    [InlineData("""{"auths":{"example.com":{"username":"me","password":"secret"}}}""", "me:secret")]
    [InlineData("""{"auths":{"http://example.com":{},"example.com":{"auth":"bWU6YTpi"}}}""", "me:a:b")]
    public async Task Find_OtherFormsThatDockerReads_GiveTheLogin(string text, string? expected)
    {
        Write(text);

        RegistryCredentials? found = await DockerCredentials.FindAsync("example.com/app", _folder, TestContext.Current.CancellationToken);

        Assert.Equal(expected, found is null ? null : $"{found.Username}:{found.Password}");
    }

    [Fact]
    public async Task Find_WithMissingHelper_NamesTheProgram()
    {
        Write("""{"credsStore":"does-not-exist"}""");

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            DockerCredentials.FindAsync("nginx", _folder, TestContext.Current.CancellationToken)
        );

        Assert.Contains("docker-credential-does-not-exist", e.Message, StringComparison.Ordinal);
    }

    // The missing-executable error reveals which helper was selected.
    [Theory]
    [InlineData("nginx", "for-hub")]
    [InlineData("docker.io/me/app", "for-hub")]
    [InlineData("registry.example.com/app", "for-own")]
    [InlineData("other.example.com/app", "for-others")]
    public async Task Find_SeveralHelpers_UsesTheHelperOfTheRegistry(string image, string helper)
    {
        Write(
            """
            {"credsStore":"for-others",
             "credHelpers":{"https://index.docker.io/v1/":"for-hub","registry.example.com":"for-own"}}
            """
        );

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            DockerCredentials.FindAsync(image, _folder, TestContext.Current.CancellationToken)
        );

        Assert.Contains($"docker-credential-{helper} failed to start", e.Message, StringComparison.Ordinal);
    }

    [SupportedOSPlatform("linux")]
    private async Task<RegistryCredentials?> FindWithHelperAsync(string script, CancellationToken cancellationToken)
    {
        string helper = Path.Combine(_folder, "docker-credential-test");
        await File.WriteAllTextAsync(helper, $"#!/bin/sh\n{script}\n", cancellationToken);
        File.SetUnixFileMode(helper, UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Write($$"""{"credsStore":"test","auths":{"example.com":{"auth":"{{Auth("file")}}"} } }""");
        string? path = Environment.GetEnvironmentVariable("PATH");
        Environment.SetEnvironmentVariable("PATH", $"{path}:{_folder}");
        try
        {
            return await DockerCredentials.FindAsync("example.com/app", _folder, cancellationToken);
        }
        finally
        {
            Environment.SetEnvironmentVariable("PATH", path);
        }
    }

    private static string Auth(string user) => Convert.ToBase64String(System.Text.Encoding.UTF8.GetBytes(user + ":secret"));

    private void Write(string text) => File.WriteAllText(Path.Combine(_folder, "config.json"), text);
}

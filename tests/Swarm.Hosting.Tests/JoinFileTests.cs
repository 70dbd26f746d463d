// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the file with which new nodes find and join their cluster.</summary>
public sealed class JoinFileTests : IDisposable
{
    private static readonly string[] Managers = ["10.0.0.5:4242", "10.0.0.6:4242"];
    private readonly TemporaryDirectory _temporary = new();
    private readonly OperatingSystemCertificateIssuer _issuer = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public async Task Publish_IsRead_AndReadableByItsOwnerOnly()
    {
        var file = new JoinFile(_temporary.At("new/place/cluster.join"));
        string token = NewCa().CreateToken().Text;
        Assert.Null(await file.GetTokenAsync(TestContext.Current.CancellationToken));
        Assert.Empty(await file.GetManagersAsync(TestContext.Current.CancellationToken));

        await file.PublishAsync(token, Managers, TestContext.Current.CancellationToken);

        Assert.Equal(token, await file.GetTokenAsync(TestContext.Current.CancellationToken));
        Assert.Equal(Managers, await file.GetManagersAsync(TestContext.Current.CancellationToken));
        if (!OperatingSystem.IsWindows())
        {
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file.FullPath));
        }
    }

    [Fact]
    public async Task Publish_TemporaryFileExists_IsStillReadableByItsOwnerOnly()
    {
        JoinFile file = NewFile();
        string temporary = file.FullPath + ".new";
        await File.WriteAllTextAsync(temporary, "", TestContext.Current.CancellationToken);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(temporary, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.OtherRead);
        }

        await file.PublishAsync(NewCa().CreateToken().Text, Managers, TestContext.Current.CancellationToken);

        Assert.True(OperatingSystem.IsWindows() || File.GetUnixFileMode(file.FullPath) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
    }

    [Fact]
    public async Task Publish_NewValuesOfTheSameCluster_Replace()
    {
        JoinFile file = NewFile();
        ClusterCa ca = NewCa();
        string second = ca.CreateToken().Text;
        await file.PublishAsync(ca.CreateToken().Text, Managers, TestContext.Current.CancellationToken);

        await file.PublishAsync(second, ["10.0.0.7:4242"], TestContext.Current.CancellationToken);

        Assert.Equal(second, await file.GetTokenAsync(TestContext.Current.CancellationToken));
        Assert.Equal(["10.0.0.7:4242"], await file.GetManagersAsync(TestContext.Current.CancellationToken));
    }

    [Fact]
    public async Task Publish_TokenOfAnotherCluster_IsRejected_AndTheFirstStays()
    {
        JoinFile file = NewFile();
        string first = NewCa().CreateToken().Text;
        await file.PublishAsync(first, Managers, TestContext.Current.CancellationToken);

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            file.PublishAsync(NewCa().CreateToken().Text, Managers, TestContext.Current.CancellationToken).AsTask()
        );

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("another cluster", e.Message, StringComparison.Ordinal);
        Assert.Equal(first, await file.GetTokenAsync(TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("")]
    [InlineData("\n")]
    [InlineData("# written soon\n")]
    public async Task Read_FileWithoutValues_HasNoTokenYet(string text)
    {
        JoinFile file = await FileWithAsync(text);

        Assert.Null(await file.GetTokenAsync(TestContext.Current.CancellationToken));
        Assert.Empty(await file.GetManagersAsync(TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData("token let me in", "join token")]
    [InlineData("# mine\nmanager nonsense", "line 2")]
    [InlineData("\n\nlet me in", "line 3")]
    public async Task Read_InvalidLine_SaysWhatIsWrong(string text, string words)
    {
        JoinFile file = await FileWithAsync(text);

        SwarmException e = await Assert.ThrowsAsync<SwarmException>(() =>
            file.GetTokenAsync(TestContext.Current.CancellationToken).AsTask()
        );

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.Contains(words, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Read_LargeFile_IsRejected()
    {
        JoinFile file = await FileWithAsync(new string('#', 100_000));

        await Assert.ThrowsAsync<SwarmException>(() => file.GetTokenAsync(TestContext.Current.CancellationToken).AsTask());
    }

    private JoinFile NewFile() => new(_temporary.At("cluster.join"));

    private async Task<JoinFile> FileWithAsync(string text)
    {
        JoinFile file = NewFile();
        await File.WriteAllTextAsync(file.FullPath, text, TestContext.Current.CancellationToken);
        return file;
    }

    private ClusterCa NewCa() => ClusterCa.Create(_issuer, new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));
}

// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Client.Tests.Backup;

/// <summary>Tests key files that an editor has saved again.</summary>
public sealed class BackupKeyTests : IDisposable
{
    private const string Text = "Grüße, battery staple\r\n";

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-key-").FullName;

    private string Backup => Path.Combine(_directory, "cluster.backup");

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    // Release efafaf4db made its key from the undecoded file.
    [Theory]
    [InlineData("utf-8", false)]
    [InlineData("utf-16", false)]
    [InlineData("utf-8", true)]
    [InlineData("utf-16", true)]
    [InlineData("latin1", true)]
    public async Task FromFile_InAnotherEncoding_OpensTheBackup(string encoding, bool isFromRelease)
    {
        string path = Write(encoding);
        await SaveAsync(new BackupKey(isFromRelease ? Encoding.UTF8.GetString(File.ReadAllBytes(path)) : Text) { Rounds = 1_000 });

        Assert.True((await BackupFile.CheckAsync(Backup, BackupKey.FromFile(path), Cancellation)).IsEncrypted);
    }

    [Fact]
    public async Task FromFile_ThatIsNoText_EncryptsNoNewBackup()
    {
        string path = Write("latin1");

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => SaveAsync(BackupKey.FromFile(path)));

        MessageAssert.Mentions(error.Message, path, "UTF-8");
        Assert.Equal([path], Directory.GetFiles(_directory));
    }

    private string Write(string encoding)
    {
        string path = Path.Combine(_directory, "backup.key");
        File.WriteAllText(path, Text, Encoding.GetEncoding(encoding));
        return path;
    }

    private async Task SaveAsync(BackupKey key)
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.WriteAsync(static tx => RandomStore.Fill(tx, RandomStore.Cluster("one"), []));
        await manager.Client.Backups.SaveAsync(Backup, new SaveBackupOptions { Key = key }, Cancellation);
    }
}

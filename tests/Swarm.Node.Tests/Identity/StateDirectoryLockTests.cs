// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Hosting.Internal;
using Swarm.Raft.Storage;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>
/// Tests that a directory is never shared, even if its lock file is deleted. A .NET switch has the same effect as deleting it.
/// </summary>
[Needs(TestMachine.Linux)]
public sealed class StateDirectoryLockTests : IDisposable
{
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void Node_ItsLockFileIsDeleted_ASecondNodeIsRejected()
    {
        string path = _temporary.At("node");
        using var first = new NodeStateDirectory(path, CertificateIssuer.Default);
        File.Delete(Path.Combine(path, "lock"));

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(path, CertificateIssuer.Default));

        Assert.Contains("is in use by another node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Log_ItsLockFileIsDeleted_ASecondUserIsRejected()
    {
        string path = Path.Combine(Directory.CreateDirectory(_temporary.At("raft")).FullName, "lock");
        using IDisposable first = IBlockFileSystem.Default.Lock(path);
        File.Delete(path);

        Assert.Throws<LogIOException>(() => IBlockFileSystem.Default.Lock(path));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

/// <summary>Tests the state directory of a node when the disk reports errors.</summary>
public sealed class NodeStateDirectoryFailureTests : IDisposable
{
    private static readonly CertificateIssuer Issuer = TestIssuer.Instance;
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Fact]
    public void Constructor_BelowAFile_SaysThatItCannotBeMade()
    {
        File.WriteAllText(_temporary.At("file"), "");

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("file/state"), Issuer));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("cannot create the state directory", e.Message, StringComparison.Ordinal);
        Assert.Contains("Set another --state-dir DIR (in C#: SwarmNodeOptions.StateDirectory)", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Constructor_LockCannotBeOpened_SaysNotWritable()
    {
        Directory.CreateDirectory(_temporary.At("state/lock"));

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), Issuer));

        Assert.Contains("this user cannot write to the state directory", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Constructor_InUse_SaysSo_UntilTheOtherIsDisposed()
    {
        var first = new NodeStateDirectory(_temporary.At("state"), Issuer);

        SwarmException e = Assert.Throws<SwarmException>(() => new NodeStateDirectory(_temporary.At("state"), Issuer));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("is in use by another node of this process", e.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("systemctl", e.Message, StringComparison.Ordinal);

        first.Dispose();
        new NodeStateDirectory(_temporary.At("state"), Issuer).Dispose();
    }

    [Fact]
    public void Load_OfAnotherCluster_IsRejected()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        state.Save(ClusterCa.Create(Issuer, Now).IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now));

        SwarmException e = Assert.Throws<SwarmException>(() => state.Load(ClusterCa.Create(Issuer, Now).CreateToken()));

        Assert.Contains("belongs to another cluster than the join token", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_Corrupt_IsRejected()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        state.Save(ClusterCa.Create(Issuer, Now).IssueCredentials("node", NodeRole.Worker, "cluster", TimeSpan.FromDays(1), Now));
        File.WriteAllText(Path.Combine(state.File("certificates"), CertificateDirectory.CertificateFile), "nonsense");

        SwarmException e = Assert.Throws<SwarmException>(() => state.Load(null));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
    }

    [Fact]
    public void Managers_AreKept()
    {
        using (var state = new NodeStateDirectory(_temporary.At("state"), Issuer))
        {
            Assert.Empty(state.LoadManagers());
            state.SaveManagers(["a:1", "b:2"]);
        }

        using var again = new NodeStateDirectory(_temporary.At("state"), Issuer);
        Assert.Equal(["a:1", "b:2"], again.LoadManagers());
    }

    [Fact]
    public void SaveManagers_DiskRejects_IsASwarmException()
    {
        using var state = new NodeStateDirectory(_temporary.At("state"), Issuer);
        Directory.CreateDirectory(state.File("managers.new"));

        SwarmException e = Assert.Throws<SwarmException>(() => state.SaveManagers(["a:1"]));

        Assert.Contains("cannot read or write", e.Message, StringComparison.Ordinal);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Hosting.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting.Tests;

[System.Runtime.Versioning.UnsupportedOSPlatform("windows")]
public sealed class NodeStateDirectoryTests : IDisposable
{
    private readonly string _parent = Directory.CreateTempSubdirectory("swarm-state-test-").FullName;

    public void Dispose() => Directory.Delete(_parent, recursive: true);

    [Fact]
    [Needs(TestMachine.Linux)]
    public void Directory_OfANewNode_AllowsOthersToTraverseButNotToList()
    {
        using var state = new NodeStateDirectory(Path.Combine(_parent, "node"), CertificateIssuer.Default);

        // Tasks that run as another user have their own subdirectories.
        Assert.Equal(
            UnixFileMode.UserRead
                | UnixFileMode.UserWrite
                | UnixFileMode.UserExecute
                | UnixFileMode.GroupExecute
                | UnixFileMode.OtherExecute,
            File.GetUnixFileMode(state.Path)
        );
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(state.File("lock")));
    }

    [Fact]
    public void Directory_MadeForAStartThatWasRejected_IsGoneAgain()
    {
        string path = Path.Combine(_parent, "refused");
        var state = new NodeStateDirectory(path, CertificateIssuer.Default);
        Directory.CreateDirectory(state.File("process/tasks"));
        File.WriteAllBytes(state.File("process/lock"), []);

        state.Dispose();
        state.Dispose();

        Assert.False(Directory.Exists(path));
    }

    [Fact]
    public void Addresses_AreKeptUntilTheNodeLeaves()
    {
        using var state = new NodeStateDirectory(Path.Combine(_parent, "node"), CertificateIssuer.Default);
        Assert.Null(state.LoadAddresses());
        var addresses = new EffectiveAddresses("0.0.0.0:2377", "", "eth1");

        state.SaveAddresses(addresses);
        Assert.Equal(addresses, state.LoadAddresses());
        state.SaveAddresses(null);
        Assert.Null(state.LoadAddresses());
        state.SaveAddresses(addresses);
        state.Clear();

        Assert.Null(state.LoadAddresses());
    }

    [Fact]
    public void Directory_InWhichSomethingIsKept_OrThatWasThereBefore_Stays()
    {
        string kept = Path.Combine(_parent, "kept");
        using (var state = new NodeStateDirectory(kept, CertificateIssuer.Default))
        {
            state.SaveManagers(["127.0.0.1:4242"]);
        }

        string before = Directory.CreateDirectory(Path.Combine(_parent, "before")).FullName;
        new NodeStateDirectory(before, CertificateIssuer.Default).Dispose();

        Assert.True(File.Exists(Path.Combine(kept, "managers")));
        Assert.True(Directory.Exists(before));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Unix.Internal;

namespace Swarm.Unix.Tests;

/// <summary>Tests what can be told about a state directory from its path and the mount table.</summary>
[Needs(TestMachine.Linux)]
public sealed class StateLocationTests : IDisposable
{
    private const string Overlay = "1 0 0:1 / / rw - overlay overlay rw";

    private readonly TemporaryDirectory _temporary = new();

    public void Dispose() => _temporary.Dispose();

    [Theory]
    [InlineData("/root/app", true)]
    [InlineData("/data", false)]
    [InlineData("/data/node", false)]
    [InlineData("/database", true)]
    [InlineData("/data/memory/node", true)]
    [InlineData("/my data/node", false)]
    [InlineData("/empty/node", true)]
    public void Directory_InAContainer_IsTemporaryWithoutAVolume(string directory, bool isTemporary)
    {
        var mounts = new MountTable([
            Overlay,
            "2 1 0:2 / /data/memory rw shared:1 - tmpfs tmpfs rw",
            Volume("/data"),
            Volume(@"/my\040data"),
            "5 1 8:1 /var/lib/kubelet/pods/1/volumes/kubernetes.io~empty-dir/state /empty rw - ext4 /dev/a rw",
        ]);

        Assert.Equal(isTemporary, ContainerStorage.IsTemporary(directory, mounts));
    }

    [Fact]
    public void Directory_BehindALink_IsWhereTheLinkPoints()
    {
        Directory.CreateDirectory(_temporary.At("volume"));
        Directory.CreateSymbolicLink(_temporary.At("in"), "volume");
        Directory.CreateSymbolicLink(_temporary.At("volume/out"), _temporary.At("layer"));
        var mounts = new MountTable([Overlay, Volume(_temporary.At("volume"))]);

        Assert.False(ContainerStorage.IsTemporary(_temporary.At("in/state"), mounts));
        Assert.True(ContainerStorage.IsTemporary(_temporary.At("volume/out/state"), mounts));
    }

    [Theory]
    [InlineData("1 0 8:1 / / rw - ext4 /dev/vda rw", true)]
    [InlineData("1 0 8:1 /var/lib/docker/vfs/dir/1 / rw - ext4 /dev/vda rw", false)]
    [InlineData(Overlay, false)]
    public void Root_IsAWholeDisk_IsAMachine(string root, bool isMachine) =>
        Assert.Equal(isMachine, ContainerStorage.BootsFromDisk(new MountTable([root])));

    [Theory]
    [InlineData("app/bin/Debug/net11.0/", true)]
    [InlineData("app/bin/Release/net11.0/publish/", false)]
    [InlineData("out/", false)]
    public void Program_IsBuildOutput_UnlessItWasPublished(string folder, bool isBuildOutput)
    {
        Directory.CreateDirectory(_temporary.At("app/obj"));

        Assert.Equal(isBuildOutput, ApplicationFolders.IsBuildOutput(_temporary.At(folder)));
    }

    [Fact]
    public void Volume_WasMountedLastTimeAndIsMissing_IsReported_UntilItsRecordIsDeleted()
    {
        string volume = Directory.CreateDirectory(_temporary.At("volume/state")).Parent!.FullName;
        Guard(Overlay, Volume(volume)).Claim();

        Assert.Null(Guard(Overlay, Volume(volume)).FindProblem("directory", "previous"));
        string record = Assert.Single(Directory.GetFiles(_temporary.At("records")));
        MessageAssert.Mentions(Guard(Overlay).FindProblem("directory", "previous")!, volume, "not mounted", record);
        File.Delete(record);
        Assert.Null(Guard(Overlay).FindProblem("directory", "previous"));
    }

    [Fact]
    public void RelativePath_MeansANewDirectory_IsReported_UntilThatIsCreated()
    {
        string relative = Path.GetRelativePath(Environment.CurrentDirectory, _temporary.At("release-2"));
        var guard = new StateDirectoryGuard(relative, owner: null) { Records = _temporary.At("records"), RecordsWorkingDirectory = true };
        Directory.CreateDirectory(relative);
        guard.Claim();

        // Tests share the working directory, so move the state and its record instead.
        Directory.Move(relative, _temporary.At("release-1"));
        Assert.Null(guard.FindProblem("directory", "previous"));
        File.WriteAllText(Assert.Single(Directory.GetFiles(_temporary.At("records"), "path-*")), _temporary.At("release-1"));

        MessageAssert.Mentions(guard.FindProblem("directory", "previous")!, _temporary.At("release-1"), "absolute");
        Directory.CreateDirectory(relative);
        Assert.Null(guard.FindProblem("directory", "previous"));
    }

    [Fact]
    public void Application_WasRenamedInItsFolder_IsReported_UntilItChoosesADirectory()
    {
        string Default(string name) => _temporary.At($"share/{name}/swarm");
        StateDirectoryGuard Of(string name, string? directory = null, string? previous = null, string folder = "app") =>
            new(directory ?? Default(name), $"{name} (Production)", previous)
            {
                Records = _temporary.At($"share/{name}/locations"),
                Program = _temporary.At($"{folder}/{name}.dll"),
            };
        static string? Check(StateDirectoryGuard guard) => guard.FindProblem("directory", "previous");
        Directory.CreateDirectory(_temporary.At("app"));
        Directory.CreateDirectory(Default("Shop"));
        File.WriteAllText(_temporary.At("app/Shop.dll"), "");
        Of("Shop").Claim();
        Assert.Null(Check(Of("Store")));

        File.Delete(_temporary.At("app/Shop.dll"));

        MessageAssert.Mentions(Check(Of("Store"))!, Default("Store"), Default("Shop"), "previous to 'Shop (Production)'", "-new");
        Assert.Null(Check(Of("Store", Default("Shop"), previous: "Shop (Production)")));
        Assert.Null(Check(Of("Store", Default("Store") + "-new")));
        Assert.Null(Check(Of("Store", folder: "other")));
        Assert.Null(Check(Of("Shop", folder: "release-2")));
        Directory.CreateDirectory(Default("Blog"));
        Assert.Null(Check(Of("Blog")));
        Directory.Delete(Default("Shop"), recursive: true);
        Assert.Null(Check(Of("Store")));
    }

    [Fact]
    public void Directory_IsARepositoryRoot_IsNotIgnored()
    {
        Directory.CreateDirectory(_temporary.At("volume/state/.git"));

        Guard(Overlay).Claim();

        Assert.False(File.Exists(_temporary.At("volume/state/.gitignore")));
    }

    [Fact]
    public void DevelopmentBuild_SecondEnvironment_GetsItsOwnDefaultDirectory()
    {
        string shared = Directory.CreateDirectory(_temporary.At("swarm")).FullName;
        Assert.Equal(shared, StateDirectoryGuard.GetDefault(shared, "Shop", "Development"));

        new StateDirectoryGuard(shared, StateDirectoryGuard.GetOwner("Shop", "Development")).Claim();

        Assert.Equal(shared, StateDirectoryGuard.GetDefault(shared, "Shop", "Development"));
        Assert.Equal($"{shared}-staging", StateDirectoryGuard.GetDefault(shared, "Shop", "Staging"));
    }

    private static string Volume(string mountPoint) => $"3 1 8:1 /volumes/data {mountPoint} rw - ext4 /dev/a rw";

    private StateDirectoryGuard Guard(params string[] mounts) =>
        new(_temporary.At("volume/state"), owner: null) { Records = _temporary.At("records"), Mounts = new MountTable(mounts) };
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Volumes;
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Agent.Tests.Volumes;

/// <summary>Tests the files that record a node's volumes.</summary>
public sealed class VolumeRecordsTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-records-").FullName;
    private readonly List<string> _errors = [];

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void Load_AfterSave_ReturnsTheLastDescriptions()
    {
        Save(new VolumeAssignment { Id = "b", VolumeId = "old" });
        Save(new VolumeAssignment { Id = "a" });
        Save(new VolumeAssignment { Id = "b", VolumeId = "new" });

        Assert.Equal([new VolumeAssignment { Id = "a" }, new VolumeAssignment { Id = "b", VolumeId = "new" }], Load(_directory));
        Assert.Empty(_errors);
    }

    [Fact]
    public void Load_IncompleteFile_IsIgnoredAndReported()
    {
        var volume = new VolumeAssignment { Id = "a", VolumeId = "data" };
        Save(volume);
        string path = VolumeRecords.PathOf(_directory, volume.Id);
        byte[] complete = File.ReadAllBytes(path);
        for (int length = 0; length < complete.Length; length++)
        {
            File.WriteAllBytes(path, complete[..length]);
            _errors.Clear();
            IReadOnlyList<VolumeAssignment> found = Load(_directory);
            Assert.All(found, static v => Assert.Equal("a", v.Id));
            Assert.Equal(1, found.Count + _errors.Count);
            Assert.All(_errors, e => Assert.StartsWith(path, e, StringComparison.Ordinal));
        }
    }

    [Fact]
    [Needs(TestMachine.Linux)]
    public void Load_OneFileCannotBeRead_ReturnsTheOthersAndReportsTheReason()
    {
        Save(new VolumeAssignment { Id = "a" });
        File.CreateSymbolicLink(VolumeRecords.PathOf(_directory, "b"), "missing");

        Assert.Equal([new VolumeAssignment { Id = "a" }], Load(_directory));

        Assert.Contains(VolumeRecords.PathOf(_directory, "b"), Assert.Single(_errors), StringComparison.Ordinal);
    }

    [Fact]
    public void Save_DiskError_SaysWhatToDo()
    {
        string folder = Path.GetDirectoryName(VolumeRecords.PathOf(_directory, "a"))!;
        File.WriteAllText(folder, "a file instead of a directory");

        SwarmException error = Assert.Throws<SwarmException>(() => Save(new VolumeAssignment { Id = "a" }));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.StartsWith($"the node cannot write to {folder}: ", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Load_NoVolumeYet_ReturnsNone() => Assert.Empty(Load(Path.Combine(_directory, "none")));

    private IReadOnlyList<VolumeAssignment> Load(string directory) => VolumeRecords.Load(directory, _errors.Add);

    private void Save(VolumeAssignment volume) => VolumeRecords.Save(VolumeRecords.PathOf(_directory, volume.Id), volume);
}

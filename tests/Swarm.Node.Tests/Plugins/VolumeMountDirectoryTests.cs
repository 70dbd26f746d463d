// SPDX-License-Identifier: Apache-2.0
using Swarm.Agent.Volumes;

namespace Swarm.Hosting.Tests.Plugins;

public sealed class VolumeMountDirectoryTests : IDisposable
{
    private readonly TemporaryDirectory _home = new();

    private string State => _home.At("state");

    private string Inside => Path.Combine(State, "volumes");

    public void Dispose() => _home.Dispose();

    [Fact]
    public void Choose_ByDefault_IsBesideTheStateDirectory() =>
        Assert.Equal(
            _home.At("state-volumes"),
            VolumeMountDirectory.Choose(State + Path.DirectorySeparatorChar, mountsVolumes: true, static _ => false)
        );

    [Fact]
    public void Choose_WhileAVolumeIsMountedInside_StaysThere()
    {
        string record = VolumeRecords.PathOf(Inside, "v1");
        VolumeRecords.Save(record, new() { Id = "v1" });
        Assert.Equal(Inside, VolumeMountDirectory.Choose(State, mountsVolumes: true, static _ => false));

        File.Delete(record);

        Assert.Equal(_home.At("state-volumes"), VolumeMountDirectory.Choose(State, mountsVolumes: true, static _ => false));
    }

    [Fact]
    public void Choose_InAContainerThatSharesOnlyItsStateDirectory_StaysInside() =>
        Assert.Equal(Inside, VolumeMountDirectory.Choose(State, mountsVolumes: true, path => path != Inside));

    [Fact]
    public void Choose_WhereNothingCanBeCreatedBesideIt_StaysInside()
    {
        File.WriteAllText(_home.At("state-volumes"), "");

        Assert.Equal(Inside, VolumeMountDirectory.Choose(State, mountsVolumes: true, static _ => false));
    }
}

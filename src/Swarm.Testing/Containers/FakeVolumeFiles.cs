// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>A fake volume's files, whichever volume has the name when they are used.</summary>
internal sealed class FakeVolumeFiles(FakeContainerEngine engine, string name, string identity) : FakeFileSet(engine)
{
    private FakeVolume Volume =>
        Engine.Volumes.Find(name, identity) ?? throw new SwarmException(SwarmErrorCode.NotFound, $"the volume {name} does not exist");

    protected override NodeDataResult Describe() =>
        new()
        {
            Blocker = Volume.Blocker,
            Labels = { Volume.Labels },
            Identity = Engine.Volumes.Identities.GetValueOrDefault(name, ""),
        };

    protected override FakeFiles GetFiles(FileAccess? access)
    {
        FakeVolume volume = Volume;
        bool isInUse = Engine.Containers.Any(container =>
            container.MainProcess is { Exit: null }
            && !(container.IsFrozen && access == FileAccess.Read)
            && container.Mounts.Any(mount => mount.Name == name && (!mount.IsReadOnly || access == FileAccess.Write))
        );
        string problem = isInUse ? "a running container uses it" : volume.Blocker;
        return access is null || problem.Length == 0
            ? volume.Files
            : throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"cannot copy the volume {name}: {problem}");
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Manager;

/// <summary>Creates, attaches and deletes cluster volumes through their storage plugins.</summary>
internal sealed class VolumeFeature : BuiltInFeature
{
    public override void AddTo(BuiltInContext manager)
    {
        SwarmManagerOptions options = manager.Options;
        ILogger logger = manager.CreateLogger<VolumeManager>();
        manager.Parts.Add(
            new VolumeManager(
                manager.Writer,
                options.FindVolumePlugin,
                SwarmManagerOptions.VolumeCallTimeout,
                manager.CreateMailbox("volumes"),
                logger
            )
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Planned runs of batch jobs.</summary>
internal sealed class BatchJobFeature : BuiltInFeature
{
    public override IReadOnlyList<string> ResourceKinds => [ScheduleRecords.Kind];
}

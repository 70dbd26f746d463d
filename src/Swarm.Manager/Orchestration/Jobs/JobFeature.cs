// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Requested and planned runs of jobs.</summary>
internal sealed class JobFeature : ManagerFeature
{
    public override IReadOnlyList<string> ResourceKinds => [JobRequests.Kind, ScheduleRecords.Kind];

    public override void AddTo(FeatureContext manager)
    {
        manager.LeaderServices.Add(Api.Ext.Jobs.BindService(new JobService(manager.Writer, manager.Group.ReadAsync)));
    }
}

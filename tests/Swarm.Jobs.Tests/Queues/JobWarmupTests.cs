// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Jobs.Tests;

public sealed class JobWarmupTests
{
    [Fact]
    public void Warmup_InAScratchStore_CompletesAJob()
    {
        StoreView state = ManagerWarmup.WriteFeature(new JobsFeature());

        Claim job = ClaimRecords.ReadClaim(Assert.Single(state.ResourcesByKind(ClaimRecords.ClaimKind)))!;
        Assert.Equal(Claim.Types.State.Succeeded, job.State);
    }
}

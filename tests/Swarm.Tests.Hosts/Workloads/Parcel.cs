// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Tests.Hosts;

/// <summary>A second job kind for <see cref="ClaimWorld"/>, handled and recorded like a mail job.</summary>
internal sealed record Parcel(string To);

internal sealed class ParcelHandler(ClaimWorld world, SimulatedMachine host) : IJobHandler<Parcel>
{
    public Task HandleAsync(Parcel job, JobAttempt attempt, CancellationToken cancellationToken) =>
        new MailHandler(world, host).HandleAsync(new Mail(job.To), attempt, cancellationToken);
}

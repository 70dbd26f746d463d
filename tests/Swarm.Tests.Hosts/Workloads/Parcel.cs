// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Tests.Hosts;

/// <summary>A second job kind in a <see cref="ClaimWorld"/>. It runs like a mail, and is in the list of mails.</summary>
internal sealed record Parcel(string To);

internal sealed class ParcelHandler(ClaimWorld world, SimulatedMachine host) : IJobHandler<Parcel>
{
    public Task HandleAsync(Parcel job, JobAttempt attempt, CancellationToken cancellationToken) =>
        new MailHandler(world, host).HandleAsync(new Mail(job.To), attempt, cancellationToken);
}

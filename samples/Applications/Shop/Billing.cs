// SPDX-License-Identifier: Apache-2.0
using Swarm.Jobs;

namespace Swarm.Samples.Shop;

/// <summary>The recurring job that starts a tenant's billing run.</summary>
internal sealed record StartBilling(string Tenant);

/// <summary>One call to the payment provider.</summary>
internal sealed record Charge(int Customer);

/// <summary>The job that runs once all charges in a billing run have finished.</summary>
internal sealed record EndBilling;

/// <summary>Charges a tenant's customers as a batch. Writes to the console instead of calling a payment provider.</summary>
internal sealed class Billing(IJobClient jobs, IJobBatches batches)
    : IJobHandler<StartBilling>,
        IJobHandler<Charge>,
        IJobHandler<EndBilling>
{
    private const int Customers = 5;

    // The unique keys let a retry continue the same batch.
    public async Task HandleAsync(StartBilling job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        Console.WriteLine($"billing {attempt.UniqueKey}");
        JobBatch batch = await batches.StartAsync(new EndBilling(), new() { UniqueKey = attempt.UniqueKey }, cancellationToken);
        await jobs.EnqueueManyAsync(
            Enumerable.Range(1, Customers).Select(static customer => new Charge(customer)),
            charge =>
                new()
                {
                    UniqueKey = $"{attempt.UniqueKey}/{charge.Customer}",
                    Partition = job.Tenant,
                    Batch = batch,
                },
            cancellationToken
        );
        await batch.CloseAsync(cancellationToken);
    }

    public Task HandleAsync(Charge job, JobAttempt attempt, CancellationToken cancellationToken) =>
        Task.Delay(TimeSpan.FromMilliseconds(20), cancellationToken);

    public Task HandleAsync(EndBilling job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        Console.WriteLine($"billed {attempt.UniqueKey} {Customers - attempt.BatchResult!.Succeeded}");
        return Task.CompletedTask;
    }
}

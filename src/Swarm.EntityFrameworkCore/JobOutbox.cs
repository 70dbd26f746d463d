// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Google.Protobuf;
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Swarm.Hosting;
using Swarm.Hosting.Internal;

namespace Swarm.EntityFrameworkCore;

/// <summary>Enqueues jobs together with the changes of a <see cref="DbContext"/>. Dependency injection provides it. Thread-safe.</summary>
public class JobOutbox
{
    private readonly IServiceProvider _services;

    internal JobOutbox(IServiceProvider services) => _services = services;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected JobOutbox()
        : this(null!) { }

    /// <summary>
    /// Gets a client whose jobs become rows of a context. The next <c>SaveChanges</c> stores them, and they run after its commit. Without a
    /// commit, they never run. The client is not thread-safe, like the context.
    /// </summary>
    /// <returns>The client. It does not ask the cluster, so its outcome is always <see cref="EnqueueOutcome.Added"/>. It rejects jobs of a batch.</returns>
    /// <exception cref="InvalidOperationException">The application or the model has no outbox for this context.</exception>
    public virtual IJobClient For(DbContext context)
    {
        ArgumentNullException.ThrowIfNull(context);
        string name = context.GetType().Name;
        if (!_services.GetServices<OutboxState>().Any(outbox => outbox.Context.IsInstanceOfType(context)))
        {
            throw new InvalidOperationException(
                $"Nothing would read the outbox of {name}. Call AddJobOutbox<{name}>() after AddSwarmNode."
            );
        }

        if (context.Model.FindEntityType(typeof(OutboxRow)) is null)
        {
            throw new InvalidOperationException(
                $"{name} has no outbox. Call modelBuilder.AddJobOutbox() in OnModelCreating, and add a migration."
            );
        }

        return _services
            .GetRequiredService<JobCatalog>()
            .CreateClient(_services, new RowSink(context, _services.GetRequiredService<JobSink>()));
    }

    private sealed class RowSink(DbContext context, JobSink cluster) : JobSink
    {
        // The relay can end between the enqueue and the deletion of the row. The id of the job must still be known when another one repeats it.
        private const long MinKeepMs = 5 * TimeSpan.MillisecondsPerMinute;

        public override bool StoresLater => true;

        public override Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
        {
            if (command.Enqueue.Batch.Length > 0)
            {
                throw new InvalidOperationException(
                    "The batch could end while this job waits in the outbox. Put one job into the outbox, and let its handler add the jobs of the batch."
                );
            }

            command.Enqueue.Job.KeepMs = Math.Max(command.Enqueue.Job.KeepMs, MinKeepMs);
            command.Enqueue.Job.TraceParent = Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } id } ? id : "";
            var row = new OutboxRow { Queue = ClaimIds.GetName(command.Work), Command = command.ToByteArray() };
            context.Add(row);
            if (cluster.IsFake)
            {
                context.SavedChanges += OnSaved;
            }

            return Task.FromResult(new ClaimResult());

            // No relay runs in such a test.
            void OnSaved(object? sender, SavedChangesEventArgs e)
            {
                context.SavedChanges -= OnSaved;
                if (context.Entry(row).State != EntityState.Detached)
                {
                    _ = cluster.SendAsync(command, CancellationToken.None);
                }
            }
        }
    }
}

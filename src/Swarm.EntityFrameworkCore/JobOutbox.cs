// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Jobs;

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

        IJobOutboxObserver[] observers = [.. _services.GetServices<IJobOutboxObserver>()];
        return _services
            .GetRequiredService<JobPipeline>()
            .CreateOutboxClient(
                (queue, payload, _) =>
                {
                    var row = new OutboxRow { Queue = queue, Command = payload };
                    context.Add(row);
                    foreach (IJobOutboxObserver observer in observers)
                    {
                        NotifyWhenSaved(context, row, observer);
                    }

                    return Task.CompletedTask;
                }
            );
    }

    private static void NotifyWhenSaved(DbContext context, OutboxRow row, IJobOutboxObserver observer)
    {
        context.SavedChanges += OnSaved;

        void OnSaved(object? sender, SavedChangesEventArgs e)
        {
            context.SavedChanges -= OnSaved;
            if (context.Entry(row).State != EntityState.Detached)
            {
                observer.OnSaved(row.Command);
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>An optional service that outboxes notify of saved jobs. Implementations must be thread-safe.</summary>
public interface IJobOutboxObserver
{
    /// <summary>Called after a job is written to the database. The transaction may still roll back.</summary>
    /// <param name="job">The job from <see cref="JobPipeline.CreateOutboxClient"/>.</param>
    void OnSaved(OutboxJob job);
}

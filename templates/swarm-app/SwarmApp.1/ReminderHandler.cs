using Swarm.Jobs;

namespace SwarmApp._1;

/// <summary>The job's payload, which the cluster stores as JSON.</summary>
public sealed record SendReminder(int Order);

/// <summary>Handles each reminder at least once, on any host. Replace this with your own handler.</summary>
public sealed class ReminderHandler : IJobHandler<SendReminder>
{
    public Task HandleAsync(SendReminder job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        attempt.SetResultText($"sent the reminder for order {job.Order}");
        return Task.CompletedTask;
    }
}

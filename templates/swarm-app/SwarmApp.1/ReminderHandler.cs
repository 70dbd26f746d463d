using Swarm.Jobs;

namespace SwarmApp._1;

/// <summary>A request of a job. The cluster stores it as JSON.</summary>
public sealed record SendReminder(int Order);

/// <summary>Runs each request at least once, on any host. Replace it by your own job.</summary>
public sealed class ReminderHandler : IJobHandler<SendReminder>
{
    public Task HandleAsync(SendReminder job, JobAttempt attempt, CancellationToken cancellationToken)
    {
        attempt.SetResultText($"sent the reminder for order {job.Order}");
        return Task.CompletedTask;
    }
}

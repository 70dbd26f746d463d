using Swarm.Runtime;

namespace SwarmApp._1;

/// <summary>Logs a greeting every ten seconds. Replace this with your own background service.</summary>
public sealed class Greeter(InProcessTaskContext task, ILogger<Greeter> logger) : BackgroundService
{
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(10), task.Time);
        do
        {
            logger.LogInformation("Hello from replica {Slot}", task.Slot);
        } while (await timer.WaitForNextTickAsync(stoppingToken));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>An application with a node and the Docker executor. It keeps its directory across restarts.</summary>
internal abstract class LabApplication(string home) : IAsyncDisposable
{
    public const int ReportLines = 40;

    public string Home => home;

    public string Name => Path.GetFileName(home);

    public abstract SwarmClient Client { get; }

    public abstract bool IsRunning { get; }

    protected abstract IEnumerable<string> Log { get; }

    public async Task<string> DescribeAsync()
    {
        string log = string.Join('\n', Log.TakeLast(ReportLines));
        string tasks = IsRunning ? await SandboxLab.TryReadAsync(ListTasksAsync) : "it is not running";
        return $"Tasks according to {Name}:\n{tasks}\nLog of {Name}:\n{log}";
    }

    /// <summary>Replaces the application with a new instance on the same state. <see cref="Client"/> may change.</summary>
    public abstract Task RestartAsync();

    public abstract ValueTask DisposeAsync();

    private async Task<string> ListTasksAsync()
    {
        IEnumerable<string> lines =
            from task in await Client.Tasks.ListAsync()
            orderby task.Status.State
            select $"{task.Id} on {task.NodeId}: {task.Status.State}, desired {task.DesiredState}: {task.Status.Message} {task.Status.Err}";
        return string.Join('\n', lines.Take(ReportLines));
    }
}

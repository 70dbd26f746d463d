// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Tests.Agents;

/// <summary>The work of one task in a fake executor. It survives a crash of the agent, like a separate process.</summary>
internal sealed class FakeWork
{
    internal int Starts { get; set; }

    internal bool IsPrepared { get; set; }

    internal bool IsRunning { get; set; }

    internal bool IsRemoved { get; set; }

    internal int? ExitCode { get; set; }

    internal int Updates { get; set; }

    internal string? SecretSeen { get; set; }

    internal PortStatus? Ports { get; set; }

    internal List<TaskLogLine> Lines { get; } = [];

    /// <summary>The programs that were started in the task, in order.</summary>
    internal List<FakeExec> Execs { get; } = [];

    /// <summary>The error of the next program. Null starts it.</summary>
    internal Exception? ExecFailure { get; set; }

    /// <summary>Measures the task. Returns null by default.</summary>
    internal Func<TaskMeasurement?> Measure { get; set; } = static () => null;

    internal event EventHandler? Changed;

    internal void End(int exitCode)
    {
        IsRunning = false;
        ExitCode = exitCode;
        Changed?.Invoke(this, EventArgs.Empty);
    }

    internal void Write(TaskLogLine line)
    {
        Lines.Add(line);
        Changed?.Invoke(this, EventArgs.Empty);
    }

    internal void ListenOn(uint port)
    {
        Ports = new PortStatus
        {
            Ports =
            {
                new PortConfig { PublishedPort = port, TargetPort = port },
            },
        };
        Changed?.Invoke(this, EventArgs.Empty);
    }
}

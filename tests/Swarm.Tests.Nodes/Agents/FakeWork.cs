// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Tests.Agents;

/// <summary>A task's workload in a fake executor. Like a separate process, it survives an agent crash.</summary>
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

    /// <summary>The exec processes started in the task, in order.</summary>
    internal List<FakeExec> Execs { get; } = [];

    /// <summary>The exception to throw when starting an exec process, if any.</summary>
    internal Exception? ExecFailure { get; set; }

    /// <summary>Supplies the task's resource usage. Returns null by default.</summary>
    internal Func<TaskResourceUsage?> Measure { get; set; } = static () => null;

    internal event EventHandler? Changed;

    internal void Exit(int exitCode)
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

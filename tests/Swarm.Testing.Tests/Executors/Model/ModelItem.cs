// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Testing.Tests.Executors;

/// <summary>The state of one task in the model. It survives a crash of the executor.</summary>
internal sealed class ModelItem(ConformanceWork work)
{
    public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public ConformanceWork Work => work;

    public int Epoch { get; set; }

    public bool Prepared { get; set; }

    public bool Removed { get; set; }

    public int Starts { get; set; }

    public int Running { get; set; }

    public int ExitCode { get; set; }

    public List<TaskLogLine> Lines { get; } = [];

    public void Run(TimeProvider time)
    {
        Running++;
        foreach (
            (LogStream stream, string line) in work
                .OutputLines.Select(l => (LogStream.Stdout, l))
                .Concat(work.ErrorLines.Select(l => (LogStream.Stderr, l)))
        )
        {
            Lines.Add(new TaskLogLine(time.GetUtcNow(), stream, System.Text.Encoding.UTF8.GetBytes(line)));
        }

        // A reader on another thread that sees the start must also see the lines.
        Starts++;
        if (work.ExitCode is { } code)
        {
            End(code);
        }
        else if (work.ExceedsMemoryLimit)
        {
            End(137);
        }
    }

    public void End(int code)
    {
        if (Running > 0)
        {
            Running = 0;
            ExitCode = code;
            Ended.TrySetResult();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.Versioning;
using System.Text;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Process;

namespace Swarm.Testing.Tests.Executors;

/// <summary>The target for the process executor. The work is a shell script that writes its PID to a file.</summary>
[SupportedOSPlatform("linux")]
internal sealed class ProcessTarget : IExecutorConformanceTarget, IDisposable
{
    private const string Controllers = "/sys/fs/cgroup/cgroup.controllers";

    // The kernel's memory controller is bound to either cgroup v1 or v2. The executor supports limits only on v2.
    private static readonly bool HasLimits =
        File.Exists(Controllers) && File.ReadAllText(Controllers).Contains("memory", StringComparison.Ordinal);

    private readonly TemporaryPlace _place = new();

    public ConformanceFeatures Features => HasLimits ? ConformanceFeatures.All : ConformanceFeatures.All & ~ConformanceFeatures.Limits;

    public TimeSpan Timeout => TestLimits.Hang;

    public ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken) =>
        new(
            new ProcessExecutor(
                new ProcessExecutorOptions
                {
                    StateDirectory = _place.Make("state"),
                    PollInterval = TimeSpan.FromMilliseconds(10),
                    CgroupDirectory = HasLimits ? null : "",
                    KillTimeout = TestLimits.Hang,
                    DefaultUser = Environment.UserName,
                }
            )
        );

    public ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken) => ((ProcessExecutor)executor).DisposeAsync();

    public TaskSpec BuildSpec(string taskId, ConformanceWork work)
    {
        var spec = new ProcessSpec { Command = "/bin/sh", Args = { "-c", Script(taskId, work) } };
        if (work.FailsToPrepare)
        {
            spec.Command = "/there/is/no/such/program";
        }

        if (work.StopGracePeriod is { } grace)
        {
            spec.StopGracePeriod = Duration.FromTimeSpan(grace);
        }

        var task = new TaskSpec { Generic = ProcessExecutor.Pack(spec) };
        if (work.SecretId is { } secret)
        {
            task.ResourceReferences.Add(new ResourceReference { ResourceId = secret, ResourceType = ResourceType.Secret });
        }

        if (work.ExceedsMemoryLimit)
        {
            task.Resources = new ResourceRequirements { Limits = new Resources { MemoryBytes = 16 << 20 } };
        }

        return task;
    }

    public IReadOnlyList<string> BuildCommand(ConformanceWork work) => ["/bin/sh", "-c", Script("commands", work)];

    public int GetFreePort() => TestPorts.Take();

    public ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        string file = Seen(task.Id);
        string[] pids = File.Exists(file) ? File.ReadAllLines(file) : [];
        bool left = Directory.Exists(Path.Combine(_place.Make("state"), "tasks", task.Id));
        return new(new WorkObservation(pids.Count(IsAlive), pids.Length, left));
    }

    public void Dispose() => _place.Dispose();

    private static bool IsAlive(string pid)
    {
        try
        {
            string stat = File.ReadAllText($"/proc/{pid}/stat");
            return stat[stat.LastIndexOf(')') + 2] is not ('Z' or 'X');
        }
        catch (IOException)
        {
            return false;
        }
    }

    private string Script(string taskId, ConformanceWork work)
    {
        var script = new StringBuilder();
        script.Append(work.IgnoresStop ? "trap '' TERM\n" : "");
        script.Append(work.EchoesInput ? "cat\n" : "");
        script.Append(work.PrintsFile is { } file ? $"cat {file}\n" : "");
        script.Append(work.CreatesLink is { } link ? $"ln -s . {link}\n" : "");
        script.Append(work.EchoPort is { } echoPort ? $"busybox nc -ll -p {echoPort} -e cat &\n" : "");
        foreach (string line in work.OutputLines)
        {
            script.Append(CultureInfo.InvariantCulture, $"printf '%s\\n' '{line}'\n");
        }

        foreach (string line in work.ErrorLines)
        {
            script.Append(CultureInfo.InvariantCulture, $"printf '%s\\n' '{line}' >&2\n");
        }

        script.Append(work.Port is { } port ? $"echo web tcp {port} {port} > $SWARM_PORTS_FILE\n" : "");
        script.Append(CultureInfo.InvariantCulture, $"echo $$ >> {Seen(taskId)}\n");
        script.Append(
            work switch
            {
                { ExceedsMemoryLimit: true } => "exec dd if=/dev/zero of=/dev/null bs=256M count=1",
                { ExitCode: { } code } => $"exit {code}",
                { IgnoresStop: true } => "while :; do sleep 1; done",
                _ => "exec sleep 100000",
            }
        );
        return script.ToString();
    }

    private string Seen(string taskId) => Path.Combine(_place.Make("seen"), taskId);
}

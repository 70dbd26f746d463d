// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Docker.DotNet;
using Docker.DotNet.Models;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Testing;
using Swarm.Tests.Engines;
using ContainerSpec = Swarm.Api.ContainerSpec;
using ResourceRequirements = Swarm.Api.ResourceRequirements;
using Resources = Swarm.Api.Resources;
using SecretReference = Swarm.Api.SecretReference;
using TaskSpec = Swarm.Api.TaskSpec;

namespace Swarm.Docker.Tests.Conformance;

/// <summary>
/// The conformance target for the Docker executor. Uses its own node ID on a shared engine. The workload is a shell script that records
/// each start in a file shared with the host.
/// </summary>
internal sealed class DockerTarget(Uri endpoint, DockerClient others, string place, string nodeId) : IExecutorConformanceTarget
{
    private const string Inside = "/starts";
    private static readonly TimeSpan LookDelay = TimeSpan.FromMilliseconds(5);

    public ConformanceFeatures Features => ConformanceFeatures.All;

    public TimeSpan Timeout => TestLimits.Hang;

    public string NodeId => nodeId;

    private string Secrets => Path.Combine(place, "secrets", nodeId);

    public ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken) =>
        new(
            new DockerExecutor(
                new DockerExecutorOptions
                {
                    Endpoint = endpoint,
                    NodeId = nodeId,
                    SecretsDirectory = Secrets,
                    ReconnectDelay = TimeSpan.FromMilliseconds(50),
                    CallTimeout = TestLimits.Hang,
                }
            )
        );

    public ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken) => ((DockerExecutor)executor).DisposeAsync();

    public TaskSpec BuildSpec(string taskId, ConformanceWork work)
    {
        string starts = Directory.CreateDirectory(Path.Combine(place, "starts", taskId)).FullName;
        var container = new ContainerSpec
        {
            Image = work.FailsToPrepare ? "No Such:Reference" : PrivateEngine.Image,
            Command = { "/bin/sh", "-c", Script(work, $"{Inside}/all") },
            OpenStdin = work.EchoesInput,
            Mounts =
            {
                new Api.Mount
                {
                    Type = Api.Mount.Types.Type.Bind,
                    Source = starts,
                    Target = Inside,
                },
            },
        };
        if (work.StopGracePeriod is { } grace)
        {
            container.StopGracePeriod = Duration.FromTimeSpan(grace);
        }

        if (work.SecretId is { } secret)
        {
            container.Secrets.Add(
                new SecretReference
                {
                    SecretId = secret,
                    SecretName = secret,
                    File = new FileTarget { Name = secret, Mode = 0x100 },
                }
            );
        }

        var task = new TaskSpec { Container = container };
        if (work.ExceedsMemoryLimit)
        {
            task.Resources = new ResourceRequirements { Limits = new Resources { MemoryBytes = 16 << 20 } };
        }

        return task;
    }

    public IReadOnlyList<string> BuildCommand(ConformanceWork work) => ["/bin/sh", "-c", Script(work, "/dev/null")];

    public async ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        var desired = new ContainersListParameters
        {
            All = true,
            Filters = new Dictionary<string, IDictionary<string, bool>>
            {
                ["label"] = new Dictionary<string, bool> { [$"com.docker.swarm.task.id={task.Id}"] = true },
            },
        };
        while (true)
        {
            IList<ContainerListResponse> there = await others.Containers.ListContainersAsync(desired, cancellationToken);
            int running = there.Count(static container => container.State is "running" or "paused" or "restarting");
            string file = Path.Combine(place, "starts", task.Id, "all");
            int starts = File.Exists(file) ? File.ReadAllLines(file).Length : 0;

            // A standalone task's container runs its guest before the program starts.
            if (starts == 0 && running == 1 && task.ServiceId.Length == 0)
            {
                ContainerProcessesResponse top = await others.Containers.ListProcessesAsync(there[0].ID, new(), cancellationToken);
                bool hasOnlyGuest = top.Processes!.All(static row => row[^1].StartsWith("/.swarm/guest", StringComparison.Ordinal));
                running = hasOnlyGuest ? 0 : 1;
            }

            // A program that has just started takes a moment to write to the file, and isn't ready until it has.
            if (starts >= running)
            {
                return new WorkObservation(running, starts, there.Count > 0 || Directory.Exists(Path.Combine(Secrets, task.Id)));
            }

            await Task.Delay(LookDelay, TimeProvider.System, cancellationToken);
        }
    }

    private static string Script(ConformanceWork work, string startsFile)
    {
        // PID 1 in a container ignores signals that have no handler.
        var script = new StringBuilder(work.IgnoresStop ? "trap '' TERM\n" : "trap 'exit 0' TERM\n");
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

        script.Append(work.Port is { } port ? string.Create(CultureInfo.InvariantCulture, $"httpd -p {port} -h /tmp\n") : "");
        script.Append(CultureInfo.InvariantCulture, $"echo started >> {startsFile}\n");
        script.Append(
            work switch
            {
                { ExceedsMemoryLimit: true } => "exec dd if=/dev/zero of=/dev/null bs=256M count=1",
                { ExitCode: { } code } => $"exit {code}",
                _ => "while :; do sleep 3600 & wait $!; done",
            }
        );
        return script.ToString();
    }
}

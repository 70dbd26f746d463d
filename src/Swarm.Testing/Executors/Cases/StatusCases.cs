// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing;

/// <summary>Cases for ports, container status and secrets.</summary>
internal static class StatusCases
{
    private const ConformanceFeatures Ports = ConformanceFeatures.Ports;
    private const int Port = 18080;
    private const string SecretId = "conformance-secret";

    public static void AddTo(CaseList cases)
    {
        cases.Add(
            Ports,
            "Ports_RunningWork_AreReported",
            "The controller reports the port the work listens on, along with the node's port.",
            bench => PortAsync(bench, false)
        );
        cases.Add(
            Ports | ConformanceFeatures.Adoption,
            "Ports_AfterCrash_AreReported",
            "After an agent crash, the controller still reports the port.",
            bench => PortAsync(bench, true)
        );
        cases.Add(Ports, "Ports_WorkWithoutPorts_AreEmpty", "Work that does not listen on a port has an empty port status.", NoPortAsync);
        cases.Add(
            "ContainerStatus_BeforeStart_IsNull",
            "The container status is null before the work starts and non-null while it is running.",
            StatusAsync
        );
        cases.Add(
            ConformanceFeatures.Secrets,
            "Secret_Missing_PrepareFailsTemporarily",
            "Prepare fails with a transient error while a secret is missing, and succeeds after the secret arrives.",
            SecretAsync
        );
    }

    private static async Task PortAsync(CaseContext bench, bool crash)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync(ConformanceWork.UntilStopped with { Port = Port });
        await ExpectPortAsync(bench, subject);
        if (crash)
        {
            await bench.CrashAsync();
            await ExpectPortAsync(bench, subject);
        }
    }

    private static async Task ExpectPortAsync(CaseContext bench, TaskUnderTest subject)
    {
        IPortStatusSource source =
            subject.Controller as IPortStatusSource
            ?? throw new ConformanceException(
                "the target declares the Ports feature, but its controllers do not implement IPortStatusSource"
            );
        PortStatus? status = null;
        await bench.EventuallyAsync("a port is reported", async () =>
        {
            status = await source.GetPortStatusAsync(bench.Cancellation);
            return status?.Ports.Count > 0;
        });
        CaseContext.Require(
            status!.Ports is [var port] && port.TargetPort == Port && port.PublishedPort is >= 1 and <= 65535,
            $"the work is listening on port {Port}, but its port status is {status}"
        );
    }

    private static async Task NoPortAsync(CaseContext bench)
    {
        TaskUnderTest subject = await bench.StartNewTaskAsync();
        await subject.ExpectRunningAsync();
        await bench.WaitBrieflyAsync();
        PortStatus? status = subject.Controller is IPortStatusSource source ? await source.GetPortStatusAsync(bench.Cancellation) : null;
        CaseContext.Require(
            status is null || status.Ports.Count == 0,
            $"the work is not listening on a port, but its port status is {status}"
        );
    }

    private static async Task StatusAsync(CaseContext bench)
    {
        TaskUnderTest subject = bench.NewTask();
        if (subject.Controller is not IContainerStatusSource source)
        {
            return;
        }

        CaseContext.Require(
            await source.GetContainerStatusAsync(bench.Cancellation) is null,
            "the container status is not null before prepare"
        );
        await subject.PrepareAsync();
        await subject.StartAsync();
        await subject.ExpectRunningAsync();
        ContainerStatus? status = await source.GetContainerStatusAsync(bench.Cancellation);
        CaseContext.Require(status?.ExitCode == 0, $"the container status of running work is {status?.ToString() ?? "missing"}");
    }

    private static async Task SecretAsync(CaseContext bench)
    {
        var dependencies = new Dependencies();
        TaskUnderTest subject = bench.NewTask(ConformanceWork.UntilStopped with { SecretId = SecretId }, dependencies);
        await subject.ExpectAsync("prepare", CallOutcomeKind.Temporary);
        await subject.ExpectUnstartedAsync("prepare");
        dependencies.Secret = new Secret
        {
            Id = SecretId,
            Spec = new SecretSpec
            {
                Annotations = new Annotations { Name = SecretId },
                Data = ByteString.CopyFromUtf8("hush"),
            },
        };
        await subject.PrepareAsync();
        await subject.StartAsync();
        await subject.ExpectRunningAsync();
    }

    private sealed class Dependencies : ITaskDependencies
    {
        public Secret? Secret { get; set; }

        public Secret? GetSecret(string id) => Secret?.Id == id ? Secret : null;

        public Config? GetConfig(string id) => null;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Samples.RaftTool;

namespace Swarm.Manager.Tests.RaftTool;

public sealed class RedactorTests
{
    private const string Password = "password-text";

    [Fact]
    public void Redact_Service_HidesTheValuesOfVariablesAndCredentials()
    {
        var service = new Service
        {
            Id = "service1",
            Spec = new ServiceSpec { Task = Container() },
            PreviousSpec = new ServiceSpec { Task = Container() },
        };

        Redactor.Redact(service);

        string text = service.ToString();
        Assert.DoesNotContain(Password, text, StringComparison.Ordinal);
        Assert.Equal(["DB_PASSWORD=[REDACTED]", "EMPTY"], service.Spec.Task.Container.Env);
        Assert.Equal("nginx:1", service.Spec.Task.Container.Image);
    }

    [Fact]
    public void Redact_TaskInTheLog_HidesTheVariablesOfItsProcess()
    {
        var process = new ProcessSpec { Command = "server", Env = { $"DB_PASSWORD={Password}" } };
        ClusterTask task = Generic(process);

        Redactor.Redact(new StoreAction { Task = task });

        ProcessSpec redacted = task.Spec.Generic.Payload.Unpack<ProcessSpec>();
        Assert.Equal(("server", "DB_PASSWORD=[REDACTED]"), (redacted.Command, Assert.Single(redacted.Env)));
    }

    [Fact]
    public void Redact_WorkOfAnotherExecutor_HidesItCompletely()
    {
        ClusterTask task = Generic(new InProcessSpec { Name = "work", Settings = { ["password"] = Password } });

        Redactor.Redact(task);

        Assert.Equal("[REDACTED]", task.Spec.Generic.Payload.Value.ToStringUtf8());
    }

    private static ClusterTask Generic(IMessage work) =>
        new()
        {
            Id = "task1",
            Spec = new TaskSpec
            {
                Generic = new GenericRuntimeSpec { Kind = "work", Payload = Any.Pack(work) },
            },
        };

    private static TaskSpec Container() =>
        new()
        {
            Container = new ContainerSpec
            {
                Image = "nginx:1",
                Env = { $"DB_PASSWORD={Password}", "EMPTY" },
                PullOptions = new ContainerSpec.Types.PullOptions { RegistryAuth = Password },
                Mounts =
                {
                    new Mount
                    {
                        VolumeOptions = new Mount.Types.VolumeOptions
                        {
                            DriverConfig = new Driver { Options = { ["o"] = $"password={Password}" } },
                        },
                    },
                },
            },
            LogDriver = new Driver { Name = "splunk", Options = { ["splunk-token"] = Password } },
        };
}

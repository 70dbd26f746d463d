// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Aspire.Composing;
using Swarm.Client;
using Swarm.Compose;
using Swarm.Core;

namespace Swarm.Aspire.Deploying;

/// <summary>Deploys an application's services to a cluster and waits until they are running.</summary>
internal sealed class SwarmDeployment(SwarmEnvironmentResource environment, PipelineStepContext context)
{
    private static readonly TimeSpan _registryTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Deploys the services.</summary>
    /// <exception cref="SwarmException">The cluster rejected a service, or a service failed to start.</exception>
    public async Task DeployAsync()
    {
        CancellationToken cancellationToken = context.CancellationToken;
        ComposeApplication application = await ComposeApplication.CreateAsync(
            environment,
            context.Model,
            context.ExecutionContext,
            cancellationToken
        );
        await using SwarmClient client = environment.Options.Connect();
        var images = new ImageDelivery(client, environment.StackName, context.ReportingStep);
        Dictionary<string, string> values = await ReadValuesAsync(application, images, cancellationToken);
        Stack stack = ComposeFile.Parse(
            environment.StackName,
            application.Text,
            new ComposeOptions { Variables = values, VariableFiles = [] }
        );
        Warn(application.Warnings);
        Warn(stack.Warnings.Select(static w => w.ToString()));

        using var registries = new ImageResolver(_registryTimeout);
        var options = new StackDeployOptions
        {
            Prune = true,
            Images = registries,
            WithRegistryCredentials = environment.Options.WithRegistryCredentials,
            Progress = new ChangeReporter(context.ReportingStep),
        };
        IReadOnlyList<Secret> secrets = await client.Secrets.ListAsync(cancellationToken: cancellationToken);
        HashSet<string> existing = [.. secrets.Select(static s => DataVersion.Of(s.Spec.Annotations).Name)];
        options.PreservedSecrets.UnionWith(
            GeneratedSecrets.Find(application, context.Services.GetRequiredService<IConfiguration>(), existing, environment.StackName + "_")
        );
        StackDeployment deployment = await client.DeployStackAsync(stack, options, cancellationToken);
        Warn(deployment.Warnings);
        await deployment.WaitAsync(
            new ServiceWaitOptions { Timeout = environment.Options.Timeout },
            new ReasonReporter(context.ReportingStep),
            cancellationToken
        );
        Warn(deployment.Remaining.Count == 0 ? [] : await client.PruneStackAsync(stack, options.Progress, cancellationToken));
        await images.RemoveOldAsync(cancellationToken);
        await SummarizeAsync(client, deployment, cancellationToken);
    }

    private async Task<Dictionary<string, string>> ReadValuesAsync(
        ComposeApplication application,
        ImageDelivery images,
        CancellationToken cancellationToken
    )
    {
        var values = new Dictionary<string, string>(StringComparer.Ordinal);
        foreach (ComposeVariable variable in application.Variables)
        {
            values[variable.Name] = await (
                variable.Image is { } resource ? GetImageAsync(resource, images, cancellationToken) : variable.ReadAsync(cancellationToken)
            )
                ?? throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"{variable.Description} has no value");
        }

        return values;
    }

    private async Task<string?> GetImageAsync(IResource resource, ImageDelivery images, CancellationToken cancellationToken)
    {
        if (environment.FindRegistry(resource, context.Model) is null)
        {
            return await images.DeliverAsync(resource, ImageDelivery.GetDirectory(context.Services, resource), cancellationToken);
        }

        // An earlier step already pushed this image.
        IValueProvider image = new ContainerImageReference(resource);
        return await image.GetValueAsync(new ValueProviderContext { ExecutionContext = context.ExecutionContext }, cancellationToken);
    }

    private async Task SummarizeAsync(SwarmClient client, StackDeployment deployment, CancellationToken cancellationToken)
    {
        IReadOnlyList<Node> nodes = await client.Nodes.ListAsync(cancellationToken: cancellationToken);
        string host = nodes.Select(static n => n.Status?.Addr ?? "").FirstOrDefault(static a => a.Length > 0) ?? "localhost";
        foreach (ServiceHandle handle in deployment.Services)
        {
            // Reload the service to get its dynamically assigned ports.
            Service service = await client.Services.GetAsync(handle.Id, cancellationToken: cancellationToken);
            IEnumerable<string> addresses = (service.Endpoint?.Ports ?? [])
                .Where(static p => p.PublishedPort > 0)
                .Select(p => $"{host}:{p.PublishedPort.ToString(CultureInfo.InvariantCulture)}");
            string text = string.Join(", ", addresses);
            string state = service.IsBatchJob() ? "has completed" : "runs";
            context.Summary.Add(service.Spec.Annotations.Name, text.Length > 0 ? text : state);
        }
    }

    private void Warn(IEnumerable<string> warnings)
    {
        foreach (string warning in warnings)
        {
            context.ReportingStep.Log(LogLevel.Warning, warning);
        }
    }

    // Logs why a service is not ready. Otherwise, failing tasks would produce no output until the timeout.
    private sealed class ReasonReporter(IReportingStep step) : IProgress<ServiceProgress>
    {
        private readonly Dictionary<string, string> _last = new(StringComparer.Ordinal);

        public void Report(ServiceProgress value)
        {
            lock (_last)
            {
                if (
                    value.Phase != ServicePhase.Converged
                    && value.Reason.Length > 0
                    && value.Reason != _last.GetValueOrDefault(value.ServiceId)
                )
                {
                    _last[value.ServiceId] = value.Reason;
                    step.Log(LogLevel.Information, $"Waiting for {value.Name}: {value.Reason}");
                }
            }
        }
    }

    private sealed class ChangeReporter(IReportingStep step) : IProgress<StackChange>
    {
        public void Report(StackChange value) => step.Log(LogLevel.Information, value.ToString());
    }
}

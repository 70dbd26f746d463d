// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Pipelines;
using Aspire.Hosting.Publishing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Aspire.Composing;
using Swarm.Aspire.Deploying;

namespace Swarm.Aspire;

/// <summary>Represents a cluster as a deployment target. Created by <see cref="SwarmAspireExtensions.AddSwarmEnvironment"/>.</summary>
public sealed class SwarmEnvironmentResource : Resource, IComputeEnvironmentResource
{
    internal SwarmEnvironmentResource(string name, SwarmEnvironmentOptions options)
        : base(name)
    {
        Options = options;
        Annotations.Add(new PipelineStepAnnotation(_ => CreateSteps()));
        Annotations.Add(new PipelineConfigurationAnnotation(ConnectSteps));
    }

    internal SwarmEnvironmentOptions Options { get; }

    internal string StackName => Options.StackName ?? Name.ToLowerInvariant();

    // Services in the same network find each other by name.
    ReferenceExpression IComputeEnvironmentResource.GetHostAddressExpression(EndpointReference endpointReference) =>
        ReferenceExpression.Create($"{ApplicationServices.GetName(endpointReference.Resource)}");

    /// <summary>Determines whether a resource is deployed to this environment.</summary>
    /// <returns>False if the resource is assigned to another environment.</returns>
    internal bool IsTargetOf(IResource resource) => resource.GetComputeEnvironment() is not { } selected || selected == this;

    /// <summary>Finds the registry for a resource's images.</summary>
    /// <returns>The registry, or null if images are sent directly to the nodes.</returns>
    internal IContainerRegistry? FindRegistry(IResource resource, DistributedApplicationModel model)
    {
        ContainerRegistryReferenceAnnotation? selected = resource
            .Annotations.Concat(Annotations)
            .OfType<ContainerRegistryReferenceAnnotation>()
            .FirstOrDefault();
        IContainerRegistry[] registries = [.. model.Resources.OfType<IContainerRegistry>()];
        IContainerRegistry? onlyRegistry = registries.Length == 1 ? registries[0] : null;
        return selected?.Registry ?? onlyRegistry;
    }

    // Check only when deploying, so that a build server can run "aspire do build" without cluster access.
    private Task CheckAsync(PipelineStepContext context) =>
        context.Services.GetRequiredService<IOptions<PipelineOptions>>().Value.Step is null or "" or WellKnownPipelineSteps.Deploy
            ? Options.CheckAsync(context.CancellationToken)
            : Task.CompletedTask;

    private IEnumerable<PipelineStep> CreateSteps() =>
        [
            new PipelineStep
            {
                Name = $"prepare-deployment-targets-{Name}",
                Description = $"Selects the resources that {Name} runs.",
                Action = SelectTargetsAsync,
                DependsOnSteps = [WellKnownPipelineSteps.ValidateComputeEnvironments],
                RequiredBySteps = [WellKnownPipelineSteps.BeforeStart],
            },
            new PipelineStep
            {
                Name = $"connect-{Name}",
                Description = $"Checks the connection to {Name} before the images are built.",
                Action = CheckAsync,
                RequiredBySteps = [WellKnownPipelineSteps.DeployPrereq],
            },
            new PipelineStep
            {
                Name = $"publish-{Name}",
                Description = $"Writes the Compose file for {Name}.",
                Action = context => new ComposePublisher(this, context).PublishAsync(),
                DependsOnSteps = [WellKnownPipelineSteps.PublishPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Publish],
            },
            new PipelineStep
            {
                Name = $"swarm-deploy-{Name}",
                Description = $"Deploys the services to {Name} and waits until they are running.",
                Action = context => new SwarmDeployment(this, context).DeployAsync(),
                Tags = [WellKnownPipelineTags.DeployCompute],
                DependsOnSteps = [WellKnownPipelineSteps.DeployPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Deploy],
            },
            new PipelineStep
            {
                Name = $"destroy-{Name}",
                Description = $"Removes the services from {Name}.",
                Action = context => new SwarmRemoval(this, context).RemoveAsync(),
                DependsOnSteps = [WellKnownPipelineSteps.DestroyPrereq],
                RequiredBySteps = [WellKnownPipelineSteps.Destroy],
            },
        ];

    // Images must be built and pushed before the services are deployed.
    private void ConnectSteps(PipelineConfigurationContext context)
    {
        PipelineStep[] deployment = [.. context.GetSteps(this, WellKnownPipelineTags.DeployCompute)];
        foreach (IResource resource in context.Model.GetBuildResources().Where(IsTargetOf))
        {
            PipelineStep[] build = [.. context.GetSteps(resource, WellKnownPipelineTags.BuildCompute)];
            build.DependsOn(WellKnownPipelineSteps.DeployPrereq);
            deployment.DependsOn(build);
            deployment.DependsOn(context.GetSteps(resource, WellKnownPipelineTags.PushContainerImage));

            // The .NET SDK writes image archives itself. A local container runtime is needed only to copy files from other images.
            if (
                resource.HasAnnotationOfType<IProjectMetadata>()
                && FindRegistry(resource, context.Model) is null
                && !resource.Annotations.OfType<ContainerFilesDestinationAnnotation>().Any()
            )
            {
                Array.ForEach(build, static step => step.DependsOnSteps.Remove(WellKnownPipelineSteps.CheckContainerRuntime));
            }
        }
    }

    // Must be idempotent, because Aspire runs this step twice.
    private Task SelectTargetsAsync(PipelineStepContext context)
    {
        if (context.ExecutionContext.IsRunMode)
        {
            return Task.CompletedTask;
        }

        foreach (IResource resource in context.Model.GetComputeResources().Where(IsTargetOf))
        {
            if (resource.Annotations.OfType<DeploymentTargetAnnotation>().Any(a => a.ComputeEnvironment == this))
            {
                continue;
            }

            IContainerRegistry? registry = FindRegistry(resource, context.Model);
            resource.Annotations.Add(new DeploymentTargetAnnotation(this) { ComputeEnvironment = this, ContainerRegistry = registry });
            if (registry is null && resource.RequiresImageBuild())
            {
                resource.Annotations.Add(new ContainerBuildOptionsCallbackAnnotation(WriteArchive));
            }
        }

        return Task.CompletedTask;
    }

    private static void WriteArchive(ContainerBuildOptionsCallbackContext context)
    {
        context.Destination = ContainerImageDestination.Archive;
        context.ImageFormat = ContainerImageFormat.Docker;

        // Without the trailing slash, the .NET SDK would treat the path as a file name.
        context.OutputPath = ImageDelivery.GetDirectory(context.Services, context.Resource) + "/";
    }
}

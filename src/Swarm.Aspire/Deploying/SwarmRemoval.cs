// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.Pipelines;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.Compose;
using Swarm.Core;

namespace Swarm.Aspire.Deploying;

/// <summary>Removes an application's services from a cluster. Volumes are kept.</summary>
internal sealed class SwarmRemoval(SwarmEnvironmentResource environment, PipelineStepContext context)
{
    /// <summary>Removes the services and waits for their tasks to stop.</summary>
    /// <exception cref="SwarmException">The user could not be prompted for confirmation, or an object could not be removed.</exception>
    public async Task RemoveAsync()
    {
        await ConfirmAsync();
        await using SwarmClient client = environment.Options.Connect();
        IReadOnlyList<StackChange> removed = await client.RemoveStackAsync(
            environment.StackName,
            new ServiceWaitOptions { Timeout = environment.Options.Timeout },
            cancellationToken: context.CancellationToken
        );
        context.Summary.Add(environment.StackName, removed.Count == 0 ? "was not deployed" : "removed");
    }

    private async Task ConfirmAsync()
    {
        if (context.Services.GetRequiredService<IOptions<PipelineOptions>>().Value.SkipConfirmation)
        {
            return;
        }

        var interaction = context.Services.GetRequiredService<IInteractionService>();
        if (!interaction.IsAvailable)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "cannot prompt for confirmation in a non-interactive session: add --yes"
            );
        }

        InteractionResult<bool> answer = await interaction.PromptNotificationAsync(
            "Remove the application",
            $"This stops and removes all services of {environment.StackName}. Volumes on the nodes are kept.",
            new NotificationInteractionOptions
            {
                Intent = MessageIntent.Confirmation,
                PrimaryButtonText = "Remove",
                SecondaryButtonText = "Cancel",
                ShowSecondaryButton = true,
            },
            context.CancellationToken
        );
        if (answer.Canceled || !answer.Data)
        {
            throw new OperationCanceledException("The user did not confirm the removal.");
        }
    }
}

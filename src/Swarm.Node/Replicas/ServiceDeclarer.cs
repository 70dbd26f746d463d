// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using Swarm.Store;
using NodeState = Swarm.Api.NodeStatus.Types.State;

namespace Swarm.Hosting;

/// <summary>
/// Creates and updates declared services when a node becomes a manager. The highest version wins, so an older build does not overwrite a
/// newer one's service. See <see cref="ServiceDeclaration.Replaces"/> for exceptions.
/// </summary>
internal sealed class ServiceDeclarer(
    IEnumerable<ServiceDeclaration> declarations,
    TimeProvider time,
    ILogger<SwarmNode> logger,
    IHostEnvironment? environment = null
)
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FoundersTimeout = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan RollbackInterval = TimeSpan.FromSeconds(2);

    private volatile string _problem = "";
    private SwarmManager? _followed;
    private ApplicationStart _start = new(time.GetUtcNow(), IsNow: true, environment?.IsDevelopment() == true);

    /// <summary>Gets why the declarations have not been applied yet, or an empty string. Thread-safe.</summary>
    public string Problem => _problem;

    /// <summary>Describes up to one held-back replica per declared service. Returns nothing on a worker. Thread-safe.</summary>
    public IEnumerable<string> FindHeldReplicas(SwarmNode node) =>
        node.Manager?.Writer.Committed is { } state
            ? declarations
                .Select(declaration => state.GetByName<Service>(declaration.Name))
                .OfType<Service>()
                .SelectMany(service => state.TasksByService(service.Id).Select(ReplicaCrashes.Describe).OfType<string>().Take(1))
            : [];

    /// <summary>Marks startup as complete. From then on, version ties are decided by process start time.</summary>
    public void CompleteStartup() => _start = _start with { IsNow = false };

    /// <summary>Waits for the cluster's other founding hosts, so that replicas don't all start on this one.</summary>
    public async Task WaitForFoundersAsync(SwarmNode node, CancellationToken cancellationToken)
    {
        if (!declarations.Any() || node.Manager?.Writer is not { } writer || AreReady())
        {
            return;
        }

        using FeedReader feed = writer.Feed.Subscribe(capacity: 1);
        using var timeout = new CancellationTokenSource(FoundersTimeout, time);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timeout.Token);
        try
        {
            while (!AreReady() && await feed.WaitAsync(end.Token))
            {
                feed.TryRead(out _);
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            // The missing hosts get their replicas later.
        }

        bool AreReady() =>
            writer.Committed.All<Node>().Count(static n => n.Status?.State == NodeState.Ready) >= node.Context.Membership.Founders;
    }

    /// <summary>Checks whether declarations must be deferred until a backup is restored.</summary>
    public bool MustWait(SwarmNode node) =>
        node.Context.Options.Recovery.WaitForRestore && declarations.Any() && node.Manager is { IsRestored: false };

    /// <summary>Creates missing services and updates those that a declaration supersedes.</summary>
    /// <exception cref="SwarmException">A service cannot be written. The message names the service and contains the reason.</exception>
    public async Task DeclareAsync(ServiceOperations services, CancellationToken cancellationToken)
    {
        SwarmException? missing = null;
        foreach (ServiceDeclaration declaration in declarations)
        {
            try
            {
                await DeclareAsync(services, declaration, cancellationToken);
            }
            catch (SwarmException e)
            {
                SwarmException error = Explain(declaration, e);
                if (e.Code is not (SwarmErrorCode.NotFound or SwarmErrorCode.InvalidArgument or SwarmErrorCode.AlreadyExists))
                {
                    throw error;
                }

                // Continue with the other services. This one needs an operator to create a secret or free a port or host name.
                missing ??= error;
            }
        }

        // Call this before throwing, or each retry would overwrite services declared by a newer process.
        CompleteStartup();
        if (missing is not null)
        {
            throw missing;
        }
    }

    /// <summary>Checks for errors that do not depend on cluster state. Only these fail host startup.</summary>
    /// <exception cref="SwarmException">A declaration is not valid.</exception>
    public void Validate()
    {
        foreach (ServiceDeclaration declaration in declarations)
        {
            try
            {
                Swarm.Core.Internal.SpecValidator.Validate(declaration.CreateSpec(_start), acceptNames: true);
            }
            catch (SwarmException e)
            {
                throw Explain(declaration, e);
            }
        }
    }

    /// <summary>Applies the declarations in the background, logging errors and retrying for as long as the node is a manager.</summary>
    /// <exception cref="OperationCanceledException">The operation was canceled.</exception>
    public async Task DeclareInBackgroundAsync(SwarmNode node, CancellationToken cancellationToken)
    {
        while (MustWait(node))
        {
            _problem =
                "this host will not declare its services until a backup is restored. Run 'swarmctl restore' "
                + "(in C#: Backups.RestoreAsync)";
            await Task.Delay(FirstRetryDelay, time, cancellationToken);
        }

        var delay = new ExponentialBackoff(time, FirstRetryDelay, MaxRetryDelay);
        while (node.Manager is not null)
        {
            TimeSpan wait;
            try
            {
                await DeclareAsync(node.Client.Services, cancellationToken);
                break;
            }
            catch (Exception e)
            {
                // Check the token rather than the exception type, because a stopping manager also cancels calls.
                cancellationToken.ThrowIfCancellationRequested();
                wait = delay.Next();
                _problem = e.Message;
                DeclarationLog.NotDeclared(logger, e.Message, GoDuration.Describe(wait));
            }

            await Task.Delay(wait, time, cancellationToken);
        }

        _problem = "";

        CompleteStartup();
    }

    /// <summary>
    /// Handles platform rollbacks. A leader with peers applies its own declaration to any service whose version no host runs, or could run
    /// when it comes back. Call after each manager start. Completes when that manager stops.
    /// </summary>
    /// <exception cref="OperationCanceledException">The host is stopping.</exception>
    public async Task FollowRollbacksAsync(SwarmNode node, CancellationToken cancellationToken)
    {
        if (
            node.Context.Configured.Peers.Count == 0
            || !declarations.Any()
            || node.Manager is not { } manager
            || Interlocked.Exchange(ref _followed, manager) == manager
        )
        {
            return;
        }

        // Every new leader commits an entry, so the feed also signals elections.
        using FeedReader feed = manager.Writer.Feed.Subscribe(capacity: 1);
        bool hasWorked = false;
        while (hasWorked || await feed.WaitAsync(cancellationToken))
        {
            // The delay coalesces a rollout's changes and spaces out retries of failed writes.
            await Task.Delay(RollbackInterval, time, cancellationToken);
            while (feed.TryRead(out _))
            {
                // Only the newest state matters.
            }

            hasWorked = false;
            foreach (ServiceDeclaration declaration in declarations)
            {
                if (
                    manager.Writer.IsLeading
                    && manager.Writer.Committed is { } state
                    && state.GetByName<Service>(declaration.Name) is { } stored
                    && declaration.GetStatus(stored.Spec) is DeclarationStatus.Outdated or DeclarationStatus.Newer
                    && !state.All<Node>().Any(other => declaration.MayRunVersionOf(other, stored.Spec))
                )
                {
                    hasWorked = true;
                    await TakeOverAsync(node.Client.Services, declaration, stored, cancellationToken);
                }
            }
        }
    }

    private async Task TakeOverAsync(
        ServiceOperations services,
        ServiceDeclaration declaration,
        Service stored,
        CancellationToken cancellationToken
    )
    {
        try
        {
            await services.EditAsync(stored.Id, spec => declaration.TakeOver(spec, stored.Spec, _start), cancellationToken);
            DeclarationLog.ServiceUpdated(logger, declaration.Name, declaration.Version);
        }
        catch (SwarmException e)
        {
            DeclarationLog.NotDeclared(logger, $"{declaration.Name}: {e.Message}", GoDuration.Describe(RollbackInterval));
        }
    }

    private async Task DeclareAsync(ServiceOperations services, ServiceDeclaration declaration, CancellationToken cancellationToken)
    {
        if (await FindAsync(services, declaration.Name, cancellationToken) is not { } stored)
        {
            try
            {
                await services.CreateAsync(declaration.CreateSpec(_start), cancellationToken);
                HostingLog.ServiceDeclared(logger, declaration.Name);
                return;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.AlreadyExists)
            {
                // Another manager created the service at the same time.
                stored = await services.ResolveAsync(declaration.Name, cancellationToken);
            }
        }

        switch (declaration.GetStatus(stored.Spec))
        {
            case var _ when declaration.Replaces(stored.Spec, _start):
                await services.EditAsync(stored.Id, spec => declaration.ApplyTo(spec, _start), cancellationToken);
                DeclarationLog.ServiceUpdated(logger, declaration.Name, declaration.Version);
                break;
            case DeclarationStatus.Outdated:
                DeclarationLog.DeclarationOutdated(logger, declaration.Name, declaration.Version);
                break;
            case DeclarationStatus.Changed:
                DeclarationLog.DeclarationIgnored(logger, declaration.Name, declaration.Version);
                break;
            case DeclarationStatus.Foreign:
                DeclarationLog.ServiceNameConflict(logger, declaration.Name);
                break;
        }
    }

    private static SwarmException Explain(ServiceDeclaration declaration, SwarmException error) =>
        new(error.Code, $"cannot create the declared service '{declaration.Name}': {error.Explain()}", error)
        {
            Reason = error.Reason,
            Arguments = error.Arguments,
        };

    private static async Task<Service?> FindAsync(ServiceOperations services, string name, CancellationToken cancellationToken) =>
        await services.ListAsync(new() { Names = { name } }, cancellationToken) is [{ } service, ..] ? service : null;
}

/// <summary>Log messages for declared services. Event IDs and names are part of the public contract.</summary>
internal static partial class DeclarationLog
{
    [LoggerMessage(
        EventId = 50,
        Level = LogLevel.Information,
        Message = "updated declared service {Service} to match this application (version {Version})"
    )]
    public static partial void ServiceUpdated(ILogger logger, string service, string version);

    [LoggerMessage(
        EventId = 51,
        Level = LogLevel.Information,
        Message = "the cluster has a newer version of declared service {Service}, so version {Version} from this application has no effect"
    )]
    public static partial void DeclarationOutdated(ILogger logger, string service, string version);

    [LoggerMessage(
        EventId = 52,
        Level = LogLevel.Warning,
        Message = "the application declares service {Service} with a new spec but the same version {Version}, "
            + "so the cluster keeps the old spec. Increase the application version, or set a higher version in the declaration"
    )]
    public static partial void DeclarationIgnored(ILogger logger, string service, string version);

    [LoggerMessage(
        EventId = 53,
        Level = LogLevel.Warning,
        Message = "the application declares service {Service}, but the cluster has a service with that name that no application declared, "
            + "so the declaration has no effect. Rename one of them, or remove the service from the cluster and restart this application"
    )]
    public static partial void ServiceNameConflict(ILogger logger, string service);

    [LoggerMessage(
        EventId = 54,
        Level = LogLevel.Error,
        Message = "the manager failed to write the declared services ({Reason}). Retrying in {Wait}"
    )]
    public static partial void NotDeclared(ILogger logger, string reason, string wait);

    [LoggerMessage(EventId = 55, Level = LogLevel.Error, Message = "task {Task} failed")]
    public static partial void WorkFailed(ILogger logger, string task, Exception error);
}

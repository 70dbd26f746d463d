// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Collections.Concurrent;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Attachments;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>
/// Keeps user-created containers attached to cluster networks, even if a network is recreated under a new ID or the engine starts before
/// the node. Thread-safe.
/// </summary>
internal sealed class UserContainers(EngineAccess access, ILogger logger)
{
    private readonly ConcurrentQueue<(string Network, string Container, EndpointSettings Endpoint)> _disconnected = new();

    /// <summary>Disconnects a network's containers so that the network can be removed.</summary>
    /// <param name="onlyOfUsers">True to leave task containers and stopped containers connected.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task DisconnectAsync(NetworkResponse network, bool onlyOfUsers, CancellationToken cancellationToken)
    {
        // As in Docker, a stopped container stays attached. Otherwise, it would later start without a network.
        string[] states = onlyOfUsers ? ["running", "paused"] : [];
        IList<ContainerListResponse> connected = await ListAsync([network.Name], states, cancellationToken);
        foreach (ContainerListResponse container in connected.Where(c => !onlyOfUsers || IsUserContainer(c)))
        {
            // Keep only the names, since the replacement network may use different addresses.
            EndpointSettings current = GetEndpoint(await TryInspectAsync(container.ID, cancellationToken), network.Name);
            EndpointSettings endpoint = new() { Aliases = current?.Aliases, Links = current?.Links };
            await DisconnectAsync(network.ID, container.ID, cancellationToken);
            if (IsUserContainer(container))
            {
                _disconnected.Enqueue((network.Name, container.ID, endpoint));
            }
        }
    }

    /// <summary>
    /// Disconnects stopped user containers if they are the only ones on a network, so that it can be replaced. They later join the
    /// replacement.
    /// </summary>
    public async Task DisconnectStoppedAsync(NetworkResponse network, CancellationToken cancellationToken)
    {
        if (
            (await ListAsync([network.Name], [], cancellationToken)).All(IsUserContainer)
            && (await ListAsync([network.Name], ["running", "paused"], cancellationToken)).Count == 0
        )
        {
            await DisconnectAsync(network, onlyOfUsers: false, cancellationToken);
        }
    }

    /// <summary>
    /// Reconnects a container that has lost its network interface. If that fails for a task's container, kills it so that the managers
    /// replace the task.
    /// </summary>
    /// <param name="container">The container ID.</param>
    /// <param name="isDisconnected">Checks whether the interface is still missing from the container.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task RepairAsync(NetworkResponse network, string container, Func<bool> isDisconnected, CancellationToken cancellationToken)
    {
        // Check the interface last. A container receives its interfaces during startup, and the inspect call blocks until startup
        // completes.
        ContainerInspectResponse found = await TryInspectAsync(container, cancellationToken);
        if (found?.State is not { Running: true } || GetEndpoint(found, network.Name) is not { } current || !isDisconnected())
        {
            return;
        }

        var endpoint = new EndpointSettings
        {
            Aliases = current.Aliases,
            Links = current.Links,
            DriverOpts = current.DriverOpts,
            IPAMConfig = current.IPAMConfig,
        };
        try
        {
            await DisconnectAsync(network.ID, container, cancellationToken);

            // Not cancelable, because after a restart the node would not find the disconnected container.
            await ConnectAsync(network.ID, container, endpoint, CancellationToken.None);
            DockerLog.ContainerReconnected(logger, container, network.Name);
        }
        catch (Exception e) when (e is DockerApiException or SwarmException)
        {
            LogFailure(container, network.Name, e);
            if (found.Config?.Labels?.ContainsKey(ContainerLabels.Owner) == true)
            {
                await access.CallAsync(
                    (client, token) =>
                        client.Containers.KillContainerAsync(container, new ContainerKillParameters { Signal = "SIGKILL" }, token),
                    cancellationToken
                );
            }
            else
            {
                _disconnected.Enqueue((network.Name, container, endpoint));
            }
        }
    }

    /// <summary>Reconnects the containers that were disconnected from the named network.</summary>
    public async Task ReconnectAsync(string network, CancellationToken cancellationToken)
    {
        int left = _disconnected.Count;
        while (left-- > 0 && _disconnected.TryDequeue(out (string Network, string Container, EndpointSettings Endpoint) item))
        {
            if (item.Network != network)
            {
                _disconnected.Enqueue(item);
                continue;
            }

            try
            {
                await ConnectAsync(network, item.Container, item.Endpoint, cancellationToken);
            }
            catch (Exception e) when (e is DockerApiException or SwarmException)
            {
                LogFailure(item.Container, network, e);

                // The managers may be unreachable, or the engine may be restarting. Retry on the next update.
                if (await IsMissingAsync(item.Container, network, cancellationToken))
                {
                    _disconnected.Enqueue(item);
                }
            }
        }
    }

    /// <summary>
    /// Starts containers that failed to start because the node's network driver was unavailable. The engine does not retry them.
    /// </summary>
    /// <param name="driver">The node's network driver.</param>
    /// <param name="networks">The names of the attachable networks.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task StartAsync(string driver, IReadOnlyCollection<string> networks, CancellationToken cancellationToken)
    {
        if (networks.Count == 0)
        {
            return;
        }

        IList<ContainerListResponse> stopped = await ListAsync(networks, ["created", "exited"], cancellationToken);
        foreach (ContainerListResponse found in stopped.Where(IsUserContainer))
        {
            try
            {
                ContainerInspectResponse container = await InspectAsync(found.ID, cancellationToken);
                if (IsWaitingFor(driver, container))
                {
                    await access.CallAsync<bool>(
                        (client, token) => client.Containers.StartContainerAsync(found.ID, null, token),
                        cancellationToken
                    );
                    DockerLog.UserContainerStarted(logger, container.Name.TrimStart('/'));
                }
            }
            catch (DockerApiException)
            {
                // Either the user is removing the container, or the error is now recorded in its state.
            }
        }
    }

    /// <summary>Adds the names that Docker resolves for a container: its name, network aliases, short ID and host name.</summary>
    /// <returns>The container with its names, or unchanged if the engine cannot report them now.</returns>
    public async Task<AttachedContainer> ReadNamesAsync(AttachedContainer container, string network, CancellationToken cancellationToken)
    {
        ContainerInspectResponse found;
        try
        {
            found = await TryInspectAsync(container.Id, cancellationToken);
        }
        catch (SwarmException)
        {
            // One container that hangs must not hold back the names of the others.
            return container;
        }

        if (GetEndpoint(found, network) is not { } endpoint)
        {
            return container;
        }

        // Aliases come last, because they are the only names that can exceed the limit.
        string[] all =
        [
            .. ((string[])[found.Name?.TrimStart('/'), ContainerNames.GetShortId(container.Id), found.Config?.Hostname])
                .Concat(endpoint.Aliases ?? [])
                .Where(static name => !string.IsNullOrEmpty(name))
                .Select(static name => name.TrimEnd('.')),
        ];
        string omitted = all.Except(ContainerNames.Limit(all), StringComparer.OrdinalIgnoreCase).FirstOrDefault();
        string problem = omitted is null
            ? null
            : $"other nodes cannot resolve '{omitted}' for container {container.Name} on network {network}. "
                + $"Use at most {ContainerNames.MaxCount} names, each a valid DNS name";
        return container with { Names = ContainerNames.Format(all), Problem = problem, Links = ParseLinks(endpoint.Links) };
    }

    /// <summary>Parses an endpoint's links, which have the form <c>NAME</c>, <c>NAME:ALIAS</c> or <c>/NAME:/CONTAINER/ALIAS</c>.</summary>
    /// <returns>A map from alias to name.</returns>
    public static IReadOnlyDictionary<string, string> ParseLinks(IEnumerable<string>? links)
    {
        var aliases = new SortedDictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (string link in links ?? [])
        {
            if (link.Split(':') is [string name, string alias])
            {
                aliases[alias[(alias.LastIndexOf('/') + 1)..]] = name.TrimStart('/');
            }
        }

        return aliases;
    }

    /// <summary>Returns whether a container has a restart policy and failed to start because of the driver.</summary>
    public static bool IsWaitingFor(string driver, ContainerInspectResponse container) =>
        driver.Length > 0
        && container.State?.Error is { } error
        && !container.State.Running
        && EngineMessages.MentionsDriver(error, driver)
        && container.HostConfig?.RestartPolicy?.Name is not (null or RestartPolicyKind.No or RestartPolicyKind.Undefined);

    private static bool IsUserContainer(ContainerListResponse container) => container.Labels?.ContainsKey(ContainerLabels.Owner) != true;

    private static EndpointSettings GetEndpoint(ContainerInspectResponse container, string network) =>
        container?.NetworkSettings?.Networks is { } joined && joined.TryGetValue(network, out EndpointSettings endpoint) ? endpoint : null;

    private async Task<bool> IsMissingAsync(string container, string network, CancellationToken cancellationToken)
    {
        try
        {
            return GetEndpoint(await InspectAsync(container, cancellationToken), network) is null;
        }
        catch (Exception e) when (e is DockerApiException or SwarmException)
        {
            return e is not DockerApiException { StatusCode: HttpStatusCode.NotFound };
        }
    }

    private void LogFailure(string container, string network, Exception e) =>
        DockerLog.NotReconnected(
            logger,
            container,
            network,
            (e is DockerApiException api ? EngineAccess.GetMessage(api) : e.Message).TrimEnd('.')
        );

    // The engine can disconnect a container even if it cannot inspect it.
    private async Task<ContainerInspectResponse> TryInspectAsync(string container, CancellationToken cancellationToken)
    {
        try
        {
            return await InspectAsync(container, cancellationToken);
        }
        catch (DockerApiException)
        {
            return null;
        }
    }

    private Task<ContainerInspectResponse> InspectAsync(string container, CancellationToken cancellationToken) =>
        access.CallAsync<ContainerInspectResponse>(
            (client, token) => client.Containers.InspectContainerAsync(container, token),
            cancellationToken
        );

    private Task DisconnectAsync(string network, string container, CancellationToken cancellationToken)
    {
        var parameters = new NetworkDisconnectParameters { Container = container, Force = true };
        return access.CallAsync((client, token) => client.Networks.DisconnectNetworkAsync(network, parameters, token), cancellationToken);
    }

    private Task ConnectAsync(string network, string container, EndpointSettings endpoint, CancellationToken cancellationToken)
    {
        var parameters = new NetworkConnectParameters { Container = container, EndpointConfig = endpoint };
        return access.CallAsync((client, token) => client.Networks.ConnectNetworkAsync(network, parameters, token), cancellationToken);
    }

    private Task<IList<ContainerListResponse>> ListAsync(
        IReadOnlyCollection<string> networks,
        IReadOnlyCollection<string> states,
        CancellationToken cancellationToken
    ) => access.ListContainersAsync(EngineAccess.Filters(("network", networks), ("status", states)), cancellationToken);
}

// SPDX-License-Identifier: Apache-2.0
#nullable disable warnings // The client's models have no nullable annotations, but almost all fields can be null.
using System.Collections.Concurrent;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Networks;

/// <summary>
/// The containers that users have attached to networks of the cluster. They stay there if the node creates the network again under another
/// id, and if the engine starts before the node. Thread-safe.
/// </summary>
internal sealed class UserContainers(EngineAccess access, ILogger logger)
{
    private readonly ConcurrentQueue<(string Network, string Container, EndpointSettings Endpoint)> _disconnected = new();

    /// <summary>Disconnects the containers of a network. The engine then can remove the network.</summary>
    /// <param name="onlyOfUsers">Whether the containers of tasks stay connected, and those that do not run.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task DisconnectAsync(NetworkResponse network, bool onlyOfUsers, CancellationToken cancellationToken)
    {
        // As in Docker, a container that does not run keeps its network. Otherwise, it would later start without one.
        string[] states = onlyOfUsers ? ["running", "paused"] : [];
        IList<ContainerListResponse> connected = await ListAsync([network.Name], states, cancellationToken);
        foreach (ContainerListResponse container in connected.Where(c => !onlyOfUsers || IsOfUser(c)))
        {
            // The next network with this name can have other addresses.
            EndpointSettings endpoint = new()
            {
                Aliases = GetEndpoint(await TryInspectAsync(container.ID, cancellationToken), network.Name)?.Aliases,
            };
            await DisconnectAsync(network.ID, container.ID, cancellationToken);
            if (IsOfUser(container))
            {
                _disconnected.Enqueue((network.Name, container.ID, endpoint));
            }
        }
    }

    /// <summary>
    /// Disconnects the stopped containers of users from a network, if no other containers use it. Then a new network can have its name, and the
    /// containers join that one.
    /// </summary>
    public async Task DisconnectStoppedAsync(NetworkResponse network, CancellationToken cancellationToken)
    {
        if (
            (await ListAsync([network.Name], [], cancellationToken)).All(IsOfUser)
            && (await ListAsync([network.Name], ["running", "paused"], cancellationToken)).Count == 0
        )
        {
            await DisconnectAsync(network, onlyOfUsers: false, cancellationToken);
        }
    }

    /// <summary>
    /// Connects a container again that has lost its link to a network. If this is not possible, the container of a task ends, so that the
    /// managers replace the task.
    /// </summary>
    /// <param name="container">The id of the container.</param>
    /// <param name="isDisconnected">Checks whether the link is outside of the container now.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task RepairAsync(NetworkResponse network, string container, Func<bool> isDisconnected, CancellationToken cancellationToken)
    {
        // A container gets its links while it starts, and the engine responds only after the start. So the link is checked last.
        ContainerInspectResponse found = await TryInspectAsync(container, cancellationToken);
        if (found?.State is not { Running: true } || GetEndpoint(found, network.Name) is not { } current || !isDisconnected())
        {
            return;
        }

        var endpoint = new EndpointSettings
        {
            Aliases = current.Aliases,
            DriverOpts = current.DriverOpts,
            IPAMConfig = current.IPAMConfig,
        };
        try
        {
            await DisconnectAsync(network.ID, container, cancellationToken);

            // Later, the node would not find this container again. So the call also continues when the node stops.
            await ConnectAsync(network.ID, container, endpoint, CancellationToken.None);
            DockerLog.ContainerConnectedAgain(logger, container, network.Name);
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

    /// <summary>Connects the containers again that were disconnected from a network with this name.</summary>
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

                // For example, no manager responds, or the engine restarts. The next update tries again.
                if (await IsMissingAsync(item.Container, network, cancellationToken))
                {
                    _disconnected.Enqueue(item);
                }
            }
        }
    }

    /// <summary>
    /// Starts the containers that the engine could not start because the driver of the node did not respond. The engine itself does not try
    /// again.
    /// </summary>
    /// <param name="driver">The driver of the node.</param>
    /// <param name="networks">The names of the networks that users can join.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task StartAsync(string driver, IReadOnlyCollection<string> networks, CancellationToken cancellationToken)
    {
        if (networks.Count == 0)
        {
            return;
        }

        foreach (ContainerListResponse found in (await ListAsync(networks, ["created", "exited"], cancellationToken)).Where(IsOfUser))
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
                // The user removes the container, or the reason is now in its state.
            }
        }
    }

    /// <summary>Gets whether the engine tried to start a container without the driver, and the user wants the engine to start it.</summary>
    public static bool IsWaitingFor(string driver, ContainerInspectResponse container) =>
        driver.Length > 0
        && container.State is { Running: false, Error: { } error }
        && EngineTexts.NamesDriver(error, driver)
        && container.HostConfig?.RestartPolicy?.Name is { } policy
        && policy is not (RestartPolicyKind.No or RestartPolicyKind.Undefined);

    private static bool IsOfUser(ContainerListResponse container) => container.Labels?.ContainsKey(ContainerLabels.Owner) != true;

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

    // An engine can disconnect containers that it cannot read.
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

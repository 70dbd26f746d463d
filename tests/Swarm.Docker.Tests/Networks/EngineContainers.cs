// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Networks;

/// <summary>Accesses an engine's containers the way a user would.</summary>
public sealed class EngineContainers(PrivateEngine engine) : IDisposable
{
    private readonly DockerClient _client = new DockerClientBuilder().WithEndpoint(engine.Endpoint).Build();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Starts a container, like <c>docker run --detach --network NETWORK --ip ADDRESS</c>.</summary>
    /// <param name="network">The network name.</param>
    /// <param name="address">The address, or empty for any address.</param>
    /// <returns>The container ID.</returns>
    public async Task<string> RunAsync(string network, string address = "")
    {
        var parameters = new CreateContainerParameters
        {
            Image = PrivateEngine.Image,
            HostConfig = new HostConfig { NetworkMode = network },
        };
        if (address.Length > 0)
        {
            var endpoint = new EndpointSettings { IPAMConfig = new EndpointIPAMConfig { IPv4Address = address } };
            parameters.NetworkingConfig = new NetworkingConfig
            {
                EndpointsConfig = new Dictionary<string, EndpointSettings>(StringComparer.Ordinal) { [network] = endpoint },
            };
        }

        CreateContainerResponse created = await _client.Containers.CreateContainerAsync(parameters, Cancel);
        await _client.Containers.StartContainerAsync(created.ID, null, Cancel);
        return created.ID;
    }

    /// <summary>Starts a container that restarts whenever the engine starts.</summary>
    public async Task RunAlwaysAsync(string name, string network)
    {
        var parameters = new CreateContainerParameters
        {
            Name = name,
            Image = PrivateEngine.Image,
            HostConfig = new HostConfig
            {
                NetworkMode = network,
                RestartPolicy = new RestartPolicy { Name = RestartPolicyKind.Always },
            },
        };
        await _client.Containers.StartContainerAsync((await _client.Containers.CreateContainerAsync(parameters, Cancel)).ID, null, Cancel);
    }

    public Task RemoveAsync(string container) =>
        _client.Containers.RemoveContainerAsync(container, new ContainerRemoveParameters { Force = true }, Cancel);

    /// <summary>Gets a container's address on a network.</summary>
    public async Task<string> AddressOfAsync(string container, string network) =>
        (await _client.Containers.InspectContainerAsync(container, Cancel)).NetworkSettings!.Networks![network].IPAddress;

    /// <summary>Gets the only running container of a service.</summary>
    public async Task<string> FindAsync(string service) => (await FindAllAsync(service)).Single();

    /// <summary>Gets the running containers of a service.</summary>
    public async Task<IReadOnlyList<string>> FindAllAsync(string service) =>
        [
            .. (await _client.Containers.ListContainersAsync(new ContainersListParameters(), Cancel))
                .Where(c => c.Labels!.TryGetValue("com.docker.swarm.service.name", out string? name) && name == service)
                .Select(static c => c.ID),
        ];

    /// <summary>Deletes the container's network interface that has the given address.</summary>
    public async Task DeleteLinkAsync(string container, string address)
    {
        string sandbox = (await _client.Containers.InspectContainerAsync(container, Cancel)).NetworkSettings!.SandboxKey;
        CommandResult deleted = await engine.InNetworkAsync(
            Cancel,
            "nsenter",
            "--net=" + sandbox,
            "sh",
            "-c",
            $"ip link delete $(ip -o address | grep -F 'inet {address}/' | cut -d ' ' -f 2)"
        );
        Assert.Equal((0, ""), (deleted.ExitCode, deleted.Error));
    }

    /// <summary>Describes a container's network configuration, and the results of calling a service by name and by address.</summary>
    public async Task<string> DescribeAsync(string container, string service, string address)
    {
        ContainerInspectResponse found = await _client.Containers.InspectContainerAsync(container, Cancel);
        string requests = await ExecuteAsync(
            container,
            "sh",
            "-c",
            $"exec 2>&1; set -x; timeout 5 nslookup {service}; timeout 5 wget -q -O - http://{address}/"
        );
        CommandResult kernel = await engine.InNetworkAsync(
            Cancel,
            "nsenter",
            "--net=" + found.NetworkSettings!.SandboxKey,
            "sh",
            "-c",
            "exec 2>&1; set -x; ip -brief address; ip route; ip neighbour; iptables -t nat -S"
        );
        return $"container {container} with the DNS servers {string.Join(' ', found.HostConfig!.DNS ?? [])}:\n{requests}{kernel.Output}{kernel.Error}";
    }

    /// <summary>Runs a command in a container, and returns its output.</summary>
    public async Task<string> ExecuteAsync(string container, params string[] command)
    {
        var parameters = new ContainerExecCreateParameters
        {
            AttachStdout = true,
            AttachStderr = true,
            Cmd = command,
        };
        ContainerExecCreateResponse exec = await _client.Exec.CreateContainerExecAsync(container, parameters, Cancel);
        using MultiplexedStream stream = await _client.Exec.StartContainerExecAsync(exec.ID, new ContainerExecStartParameters(), Cancel);
        (string output, string error) = await stream.ReadOutputToEndAsync(Cancel);
        return output + error;
    }

    /// <summary>Checks whether the engine has a network.</summary>
    public async Task<bool> HasNetworkAsync(string name) =>
        (await _client.Networks.ListNetworksAsync(null, Cancel)).Any(n => n.Name == name);

    public void Dispose() => _client.Dispose();
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.EngineApi;

/// <summary>Options for the Docker Engine API. Do not modify them after the host has started.</summary>
public sealed class DockerEngineApiOptions
{
    /// <summary>
    /// Gets or sets the address of the node's Docker Engine, to which non-cluster requests, such as those for containers and images, are
    /// forwarded.
    /// </summary>
    /// <value>
    /// <c>unix:///path</c>, <c>tcp://host:port</c>, <c>http://host:port</c> or <c>https://host:port</c>. The default is
    /// <c>unix:///var/run/docker.sock</c>. If null, the node has no engine and those requests fail. Use the same address as the node's
    /// Docker executor. The DOCKER_TLS_VERIFY and DOCKER_CERT_PATH environment variables apply just as they do for the executor.
    /// </value>
    public Uri? Engine { get; set; } = new("unix:///var/run/docker.sock");

    /// <summary>
    /// Gets or sets the manager listen address to use when <c>docker swarm init</c> or <c>docker swarm join</c> is run without
    /// <c>--listen-addr</c>.
    /// </summary>
    /// <value>An IP:PORT address. If empty (the default), the <c>docker</c> CLI's default of 0.0.0.0:2377 is used.</value>
    public string ManagerListenAddress { get; set; } = "";

    /// <summary>Gets or sets the maximum JSON body size in bytes. Does not apply to forwarded requests, such as image uploads.</summary>
    /// <value>The default is 4 MiB. Must be at least 1.</value>
    internal int MaxBodyBytes { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>
    /// Gets or sets the group allowed to connect to the web server's Unix sockets. Its members can run arbitrary code as root.
    /// </summary>
    /// <value>If empty (the default), only the process owner and root can connect.</value>
    public string SocketGroup { get; set; } = "";

    /// <summary>Gets or sets how long a join request waits before leaving the join to continue in the background.</summary>
    internal TimeSpan JoinTimeout { get; set; } = TimeSpan.FromSeconds(20);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.EngineApi;

/// <summary>Options for Docker's Engine API. Do not change them after the start of the host.</summary>
public sealed class DockerEngineApiOptions
{
    /// <summary>
    /// Gets or sets the address of the node's Docker Engine. It receives all requests that do not belong to the cluster, for example for
    /// containers and images.
    /// </summary>
    /// <value>
    /// <c>unix:///path</c>, <c>tcp://host:port</c>, <c>http://host:port</c> or <c>https://host:port</c>. Default:
    /// <c>unix:///var/run/docker.sock</c>. Null: the node has no engine, and these requests get an error. Use the address of the node's
    /// Docker executor. The variables DOCKER_TLS_VERIFY and DOCKER_CERT_PATH also have the same meaning as for the executor.
    /// </value>
    public Uri? Engine { get; set; } = new("unix:///var/run/docker.sock");

    /// <summary>
    /// Gets or sets the address on which this node listens as a manager, if the user of <c>docker swarm init</c> or <c>docker swarm join</c>
    /// selects none with <c>--listen-addr</c>.
    /// </summary>
    /// <value>IP:PORT. Default: empty. Then it listens on the default of the <c>docker</c> command, 0.0.0.0:2377.</value>
    public string ManagerListenAddress { get; set; } = "";

    /// <summary>
    /// Gets or sets the maximum size of a JSON body in bytes. It does not apply to forwarded requests, for example with images.
    /// </summary>
    /// <value>Default: 4 MiB. At least 1.</value>
    public int MaxBodyBytes { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>
    /// Gets or sets the group of users that can connect to the unix sockets of the web server. Each of them can run any program as root.
    /// </summary>
    /// <value>Default: empty. Then only the owner of the process and root can connect.</value>
    public string SocketGroup { get; set; } = "";

    /// <summary>Gets or sets how long a request to join a cluster waits. After that, the node continues to join.</summary>
    internal TimeSpan JoinTimeout { get; set; } = TimeSpan.FromSeconds(20);
}

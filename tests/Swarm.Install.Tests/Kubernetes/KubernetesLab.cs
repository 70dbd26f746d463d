// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Unix.Internal;

namespace Swarm.Install.Tests;

/// <summary>A real Kubernetes cluster from <c>eng/labs/kube-lab.sh</c>. Its DNS caches responses for 30 s.</summary>
internal sealed class KubernetesLab : IAsyncDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("swarm-kube-").FullName;

    private KubernetesLab()
    {
        // Each request uses a new connection, so the service picks a pod every time.
        var handler = new SocketsHttpHandler
        {
            ConnectCallback = ConnectAsync,
            PooledConnectionLifetime = TimeSpan.Zero,
            UseProxy = false,
        };
        Http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(60) };
    }

    /// <summary>Gets a client that can reach pods and services.</summary>
    public HttpClient Http { get; }

    /// <summary>Gets the folder with the logs of all containers.</summary>
    public string PodLogs => Path.Combine(Folder, "log", "pods");

    private string Folder => Path.Combine(_home, "lab");

    public static async Task<KubernetesLab> StartAsync()
    {
        var lab = new KubernetesLab();
        try
        {
            (await lab.ControlAsync("up")).Succeeded();
            return lab;
        }
        catch
        {
            await lab.DisposeAsync();
            throw;
        }
    }

    /// <summary>Runs an <c>eng/labs/kube-lab.sh</c> command.</summary>
    public Task<ToolResult> ControlAsync(params string[] arguments) =>
        Tool.RunLongProgramAsync(
            Path.Combine(Tool.Root, "eng", "labs", "kube-lab.sh"),
            new Dictionary<string, string> { ["LAB"] = Folder },
            arguments
        );

    /// <summary>Runs shell commands in the lab. They must succeed.</summary>
    public async Task<string> RunAsync(string script) => (await ControlAsync("run", "bash", "-euc", script)).Succeeded().Output.Trim();

    public async Task<Uri> GetServiceAsync(string name) =>
        new($"http://{await RunAsync($"kubectl get service {name} -o jsonpath={{.spec.clusterIP}}")}/");

    public async ValueTask DisposeAsync()
    {
        Http.Dispose();
        if (Directory.Exists(Folder))
        {
            (await ControlAsync("down")).Succeeded();
        }

        Directory.Delete(_home, recursive: true);
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancellationToken)
    {
        string network = $"/proc/{(await File.ReadAllTextAsync(Path.Combine(Folder, "pid"), cancellationToken)).Trim()}/ns/net";
        Socket socket = NamespaceThread.RunIn(network, static () =>
            new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
        );
        try
        {
            await socket.ConnectAsync(context.DnsEndPoint, cancellationToken);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}

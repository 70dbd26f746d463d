// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net.Http.Json;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Swarm.Install.Tests;

/// <summary>
/// The Shop sample in a <see cref="KubernetesLab"/>, deployed with the template's manifest, and customers that never retry a request.
/// </summary>
internal sealed partial class KubernetesShop : IAsyncDisposable
{
    private const string Image = """
        image: localhost/shop:lab
                  command: [/usr/share/dotnet/dotnet, Shop.dll]
                  args: [--urls, "http://*:8080", --Swarm:StateDirectory, /home/app/swarm, --Lab:Events, /dev/null, --Lab:Knobs, /none, --Logging:Console:FormatterName, simple, --Logging:Console:FormatterOptions:SingleLine, "true"]
        """;

    // Each kubectl call uses a lot of CPU, at the pods' expense.
    private const string Pause = "sleep 1";

    private static readonly TimeSpan RequestInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _gate = new();
    private readonly ShopJournal _journal = new();
    private readonly PodOutput _output;
    private readonly PeriodicTimer _reading = new(TimeSpan.FromMilliseconds(200));
    private readonly PeriodicTimer _customers = new(RequestInterval);
    private readonly ConcurrentQueue<int> _accepted = new();
    private readonly int _tenants;
    private readonly Task _read;
    private Task _requests = Task.CompletedTask;
    private Uri _service = null!;
    private long _opened;
    private int _requestCount;

    private KubernetesShop(KubernetesLab lab, int tenants)
    {
        Lab = lab;
        _tenants = tenants;
        _output = new PodOutput(lab.PodLogs, _journal);
        _read = ReadAsync();
    }

    public KubernetesLab Lab { get; }

    public ConcurrentQueue<string> FailedRequests { get; } = new();

    public string Log => WithOutput(static output => string.Join('\n', output.Log));

    /// <summary>Gets the template's manifest, changed to run without volumes as the guide describes.</summary>
    public static string Deployment =>
        StatefulSetSettings()
            .Replace(StatefulSet, "")
            .Replace("kind: StatefulSet", "kind: Deployment", StringComparison.Ordinal)
            .Replace("      containers:", "      volumes: [{ name: state, emptyDir: {} }]\n      containers:", StringComparison.Ordinal)
            .Replace("Cluster__BootstrapHosts", "Storage__IsEphemeral", StringComparison.Ordinal)
            .Replace("dns-name-0,dns-name-1,dns-name-2", "'true'", StringComparison.Ordinal);

    /// <summary>Gets the template's manifest.</summary>
    public static string StatefulSet => File.ReadAllText(Path.Combine(Tool.Root, "templates", "swarm-app", "kubernetes.yaml"));

    /// <summary>Starts a lab, and applies a manifest.</summary>
    public static async Task<KubernetesShop> StartAsync(string manifest, int tenants = 1_000, string program = "Shop")
    {
        var shop = new KubernetesShop(await KubernetesLab.StartAsync(), tenants);
        try
        {
            (
                await shop.Lab.ControlAsync(
                    "image",
                    "shop",
                    Path.GetDirectoryName(Tool.Path(program))!,
                    Path.GetDirectoryName(Tool.Path("swarmctl"))!
                )
            ).Succeeded();
            manifest = manifest
                .Replace("image: dns-name:1.0.0", Image, StringComparison.Ordinal)
                .Replace("Shop.dll", $"{program}.dll", StringComparison.Ordinal)
                .Replace("dns-name", "shop", StringComparison.Ordinal);
            await shop.Lab.RunAsync(
                $"kubectl create secret generic shop --from-literal Swarm__Secret=$(openssl rand -hex 32)\nkubectl apply --filename - <<'END'\n{manifest}END"
            );
            shop._service = await shop.Lab.GetServiceAsync("shop");
            return shop;
        }
        catch
        {
            await shop.DisposeAsync();
            throw;
        }
    }

    /// <summary>Adds the tenants, then sends ten orders and ten requests to a tenant's owner every second.</summary>
    public async Task OpenAsync(int pods = 3)
    {
        await WaitForPodsAsync(pods);
        await UntilAsync("the service responds", async () => await GetAsync("health") == "Healthy");
        using HttpResponseMessage response = await Lab.Http.PutAsJsonAsync(
            new Uri(_service, "tenants"),
            Enumerable.Range(0, _tenants).Select(static i => $"tenant-{i}")
        );
        response.EnsureSuccessStatusCode();
        await WaitForTenantsAsync();
        _opened = Stopwatch.GetTimestamp();
        _requests = SendRequestsAsync();
    }

    /// <summary>Runs commands, and waits until the cluster consists of the given number of ready pods.</summary>
    public async Task ChangeAsync(string script, int pods = 3)
    {
        await Lab.RunAsync(script);
        await WaitForPodsAsync(pods);
        await WaitForTenantsAsync();
    }

    public Task WaitForPodsAsync(int count) =>
        UntilAsync($"{count} pods are ready, and no other pod exists", async () =>
            (await Lab.RunAsync($"{Pause}; kubectl get pods --no-headers")).Split('\n') is var pods
            && pods.Length == count
            && Array.TrueForAll(pods, static pod => ReadyPod().IsMatch(pod))
        );

    public async Task<string[]> GetPodsAsync() =>
        (await Lab.RunAsync($"{Pause}; kubectl get pods -o jsonpath={{..metadata.name}}")).Split(' ');

    /// <summary>Gets the pod that most recently became the leader.</summary>
    public string FindLeader() =>
        WithOutput(static output =>
            output
                .Log.Order(StringComparer.Ordinal)
                .Last(static line => line.Contains("started leading", StringComparison.Ordinal))
                .Split(' ')[1]
                .TrimEnd(':')
        );

    public Task<string> SwarmctlAsync(string pod, string arguments) =>
        Lab.RunAsync($"kubectl exec {pod} -- /usr/share/dotnet/dotnet /app/1/swarmctl.dll --socket /home/app/swarm/swarm.sock {arguments}");

    /// <summary>Sends a signal to the pods' processes.</summary>
    public Task SignalAsync(string signal, string[] pods) =>
        Lab.RunAsync(
            $$"""
            for id in $(kubectl get pods {{string.Join(' ', pods)}} -o jsonpath={..containerStatuses[0].containerID}); do
              ctr --namespace k8s.io tasks kill --signal {{signal}} "${id#*//}" || true
            done
            """
        );

    /// <summary>Sends SIGKILL to the pods' processes, and then deletes the pods.</summary>
    public async Task KillAsync(params string[] pods)
    {
        await SignalAsync("SIGKILL", pods);
        lock (_gate)
        {
            Array.ForEach(pods, _output.OnKilled);
        }

        await Lab.RunAsync($"kubectl delete pods --force --ignore-not-found {string.Join(' ', pods)}");
    }

    /// <summary>Gets a pod's response to a remote caller, even if it has an error status. Empty if the pod does not respond.</summary>
    public async Task<string> GetFromPodAsync(string pod, string path) =>
        await GetAsync($"http://{await Lab.RunAsync($"kubectl get pod {pod} -o jsonpath={{.status.podIP}}")}:8080/{path}");

    /// <summary>Gets the service's response, even if it has an error status. Empty if the service does not respond.</summary>
    public async Task<string> GetAsync(string path)
    {
        try
        {
            using HttpResponseMessage response = await Lab.Http.GetAsync(new Uri(_service, path));
            return await response.Content.ReadAsStringAsync();
        }
        catch (Exception e) when (e is HttpRequestException or SocketException)
        {
            return "";
        }
    }

    public async Task PostAsync(string path) => Assert.True(await SendAsync(HttpMethod.Post, path));

    public Task UntilAsync(string what, Func<Task<bool>> condition) =>
        Eventually.TrueAsync(what, condition, async () => $"{await Lab.RunAsync("kubectl get pods -o wide")}\n{LastLog}");

    /// <summary>Stops the customers, and checks that every accepted order got its email and that no tenant ever had two owners.</summary>
    /// <param name="allowsFailedRequests">True if pods were killed.</param>
    public async Task CloseAsync(bool allowsFailedRequests = false)
    {
        _customers.Dispose();
        await _requests;
        await WaitForTenantsAsync();
        await UntilAsync("each accepted order has its mail", () => Task.FromResult(_journal.CountLost(_accepted) == 0));
        Console.WriteLine(
            $"{TestContext.Current.TestMethod?.MethodName}: {_requestCount} requests, {FailedRequests.Count} failed; {_accepted.Count} orders, none lost; "
                + $"{_journal.Starts} starts of {_tenants} keys, {_journal.CountOverlaps()} overlaps, longest gap {_journal.GetLongestGap(_opened).TotalSeconds:0.00} s"
        );
        Assert.NotEmpty(_accepted);
        Assert.Equal(0, _journal.CountOverlaps());
        Assert.True(allowsFailedRequests || FailedRequests.IsEmpty, $"{string.Join('\n', FailedRequests.Take(20))}\n{LastLog}");
    }

    public async ValueTask DisposeAsync()
    {
        _customers.Dispose();
        _reading.Dispose();
        await Task.WhenAll(_read, _requests)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        string logs = Directory.CreateDirectory(Path.Combine(Tool.Root, "artifacts", "test-logs")).FullName;
        await File.WriteAllLinesAsync(
            Path.Combine(logs, $"Kubernetes-{TestContext.Current.TestMethod?.MethodName}.log"),
            _output.Log.Concat(FailedRequests).Order(StringComparer.Ordinal)
        );
        _output.Dispose();
        await Lab.DisposeAsync();
    }

    private string LastLog => WithOutput(static output => string.Join('\n', output.Log.TakeLast(60)));

    private Task WaitForTenantsAsync() =>
        UntilAsync("all tenants run", () => Task.FromResult(WithOutput(static output => output.Tenants) == _tenants));

    private T WithOutput<T>(Func<PodOutput, T> read)
    {
        lock (_gate)
        {
            _output.Read();
            return read(_output);
        }
    }

    private async Task ReadAsync()
    {
        while (await _reading.WaitForNextTickAsync())
        {
            WithOutput(static output => output.Log.Count);
        }
    }

    private async Task SendRequestsAsync()
    {
        var open = new List<Task>();
        for (int order = 1; await _customers.WaitForNextTickAsync(); order++)
        {
            open.RemoveAll(static request => request.IsCompletedSuccessfully);
            open.Add(OrderAsync(order));
            open.Add(SendAsync(HttpMethod.Get, $"tenants/tenant-{order % _tenants}"));
        }

        await Task.WhenAll(open);
    }

    private async Task OrderAsync(int order)
    {
        if (await SendAsync(HttpMethod.Post, $"orders/{order}"))
        {
            _accepted.Enqueue(order);
        }
    }

    private async Task<bool> SendAsync(HttpMethod method, string path)
    {
        Interlocked.Increment(ref _requestCount);
        DateTime sent = DateTime.UtcNow;
        try
        {
            using var request = new HttpRequestMessage(method, new Uri(_service, path));
            using HttpResponseMessage response = await Lab.Http.SendAsync(request);
            response.EnsureSuccessStatusCode();
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or SocketException or TaskCanceledException)
        {
            FailedRequests.Enqueue(
                $"{DateTime.UtcNow:HH:mm:ss.fff} {method} {path} of {sent:HH:mm:ss.fff} failed: {e.Message} {e.InnerException?.Message}"
            );
            return false;
        }
    }

    [GeneratedRegex(@"\s1/1\s+Running\s")]
    private static partial Regex ReadyPod();

    [GeneratedRegex(@"^  (serviceName|podManagementPolicy|volumeClaimTemplates):.*\n(    .*\n)*", RegexOptions.Multiline)]
    private static partial Regex StatefulSetSettings();
}

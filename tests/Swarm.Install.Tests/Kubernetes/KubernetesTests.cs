// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Install.Tests;

/// <summary>
/// Runs the Shop sample under load in a real Kubernetes cluster. Each test prints its measurements, and saves all pod logs in
/// artifacts/test-logs.
/// </summary>
[Needs(TestMachine.Root, "micromamba", "/sys/fs/cgroup/memory")]
public sealed class KubernetesTests
{
    private const string Wait = "kubectl rollout status deployment/shop --timeout 5m";

    [Fact]
    public async Task Deployment_TwentyRollouts_AndFourSizes_LoseNothing()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(KubernetesShop.Deployment, tenants: 10_000);
        await shop.OpenAsync();

        for (int rollout = 0; rollout < 20; rollout++)
        {
            await shop.Lab.RunAsync($"kubectl rollout restart deployment/shop && {Wait}");
        }

        await shop.WaitForPodsAsync(3);
        foreach (int size in new[] { 7, 1, 3 })
        {
            await shop.ChangeAsync($"kubectl scale deployment/shop --replicas {size}", size);
        }

        await shop.CloseAsync();
        await AssertNodesAsync(shop, 3);
    }

    [Fact]
    public async Task Deployment_WithHalfACpu_FiveRolloutsLoseNothing_AndASilentMinuteRestartsNoPod()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(
            KubernetesShop.Deployment.Replace("requests: {", "limits: { cpu: 500m }\n            requests: {", StringComparison.Ordinal),
            tenants: 2_000
        );
        await shop.OpenAsync();

        for (int rollout = 0; rollout < 5; rollout++)
        {
            await shop.Lab.RunAsync($"kubectl rollout restart deployment/shop && {Wait}");
        }

        await shop.WaitForPodsAsync(3);
        await shop.CloseAsync();
        Assert.Equal("500m 500m 500m", await shop.Lab.RunAsync("kubectl get pods -o jsonpath={..spec..limits.cpu}"));

        // To the probes, a paused process looks the same as one with a starved thread pool.
        string[] pods = await shop.GetPodsAsync();
        await shop.SignalAsync("SIGSTOP", pods);
        await shop.Lab.RunAsync("sleep 75");
        await shop.SignalAsync("SIGCONT", pods);
        await shop.WaitForPodsAsync(3);
        Assert.Equal("0 0 0", await shop.Lab.RunAsync("kubectl get pods -o jsonpath={..restartCount}"));
    }

    [Fact]
    public async Task Deployment_ARequestEndsItsProcess_ItFails_AndAThousandOthersRun()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(KubernetesShop.Deployment, program: "Swarm.Overload.Host");
        await shop.WaitForPodsAsync(3);
        string[] pods = await shop.GetPodsAsync();
        await shop.UntilAsync("the service responds", async () => await shop.GetAsync("trial?state=Failed") == "0");

        await shop.PostAsync("trial?count=1&crashes=true&delay=0:00:05");
        await shop.PostAsync("trial?count=1000&milliseconds=1000");

        await shop.UntilAsync("the request has failed", async () => await shop.GetAsync("trial?state=Failed") == "1");
        await shop.UntilAsync("all others have run", async () => await shop.GetAsync("trial?state=Succeeded") == "1000");
        await shop.WaitForPodsAsync(3);
        string restarts = await shop.Lab.RunAsync("kubectl get pods -o jsonpath={..restartCount}");
        Assert.Equal(pods, await shop.GetPodsAsync());
        Assert.Equal(3, restarts.Split(' ').Sum(int.Parse));
    }

    [Fact]
    public async Task Deployment_UnusualRolloutsAndDeletedPods_LoseNothing()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(KubernetesShop.Deployment);
        await shop.OpenAsync();

        await shop.Lab.RunAsync("kubectl set env deployment/shop Swarm__NoSuchKey=1");
        await shop.UntilAsync("the new version has crashed", () =>
            Task.FromResult(shop.Log.Contains("'Swarm:NoSuchKey' is unknown", StringComparison.Ordinal))
        );
        await shop.ChangeAsync($"kubectl rollout undo deployment/shop && {Wait}");

        string[] before = await shop.GetPodsAsync();
        await shop.Lab.RunAsync("kubectl set env deployment/shop RELEASE=2");
        await shop.UntilAsync("one pod is replaced", async () => before.Except(await shop.GetPodsAsync()).Any());
        await shop.ChangeAsync($"kubectl rollout undo deployment/shop && {Wait}");

        await shop.ChangeAsync("""kubectl patch deployment/shop -p '{"spec":{"strategy":{"rollingUpdate":{"maxSurge":"100%"}}}}'""");
        await shop.ChangeAsync($"kubectl rollout restart deployment/shop && {Wait}");
        await shop.ChangeAsync($"kubectl delete pod {shop.FindLeader()}");
        await shop.ChangeAsync($"kubectl delete pods {string.Join(' ', (await shop.GetPodsAsync()).Take(2))}");
        foreach (int size in new[] { 5, 3, 1, 3 })
        {
            await shop.ChangeAsync($"kubectl scale deployment/shop --replicas {size}", size);
        }

        await shop.CloseAsync();
        await AssertNodesAsync(shop, 3);
    }

    [Fact]
    public async Task Deployment_PodsAreDeletedBeforeTheyHandleSignals_TheyEnd()
    {
        // The runtime waits for a profiler before it calls Main, and the kubelet would kill it only after an hour.
        const string Pause = "- { name: DOTNET_DefaultDiagnosticPortSuspend, value: '1' }";
        await using KubernetesShop shop = await KubernetesShop.StartAsync(
            KubernetesShop
                .Deployment.Replace("- name: Swarm__Peers", $"{Pause}\n            - name: Swarm__Peers", StringComparison.Ordinal)
                .Replace("terminationGracePeriodSeconds: 75", "terminationGracePeriodSeconds: 3600", StringComparison.Ordinal)
        );
        await shop.UntilAsync("a runtime waits", () =>
            Task.FromResult(shop.Log.Contains("configured to pause during startup", StringComparison.Ordinal))
        );

        await shop.Lab.RunAsync("kubectl scale deployment/shop --replicas 0");

        await shop.UntilAsync("all pods have ended", async () => await shop.GetPodsAsync() is [""]);
    }

    [Fact]
    public async Task Deployment_PodsAreKilled_ItHeals_OrOneCommandRecoversIt()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(KubernetesShop.Deployment);
        await shop.OpenAsync();

        await shop.KillAsync(shop.FindLeader());
        await shop.WaitForPodsAsync(3);

        string leaving = shop.FindLeader();
        await shop.Lab.RunAsync($"kubectl delete pod --wait=false {leaving}");
        await shop.UntilAsync("the handover begins", () =>
            Task.FromResult(
                shop.Log.Split('\n')
                    .Any(line =>
                        line.Contains(leaving, StringComparison.Ordinal)
                        && line.Contains("this manager is stopping", StringComparison.Ordinal)
                    )
            )
        );
        await shop.KillAsync(leaving);
        await shop.WaitForPodsAsync(3);
        await AssertNodesAsync(shop, 3);

        // Only the leader is guaranteed to have every accepted order.
        string survivor = shop.FindLeader();
        await shop.KillAsync([.. (await shop.GetPodsAsync()).Except([survivor])]);
        await shop.UntilAsync("the log says what to do", () =>
            Task.FromResult(shop.Log.Contains("run 'swarmctl cluster recover'", StringComparison.Ordinal))
        );
        Assert.Equal("Unhealthy", await shop.GetFromPodAsync(survivor, "health"));
        Assert.Equal("ready\n", await shop.GetFromPodAsync(survivor, "health/ready"));
        Assert.Contains("has a leader again", await shop.SwarmctlAsync(survivor, "cluster recover"), StringComparison.Ordinal);
        await shop.WaitForPodsAsync(3);
        Assert.Equal("0", await shop.Lab.RunAsync($"kubectl get pod {survivor} -o jsonpath={{..restartCount}}"));
        await shop.CloseAsync(allowsFailedRequests: true);

        await shop.KillAsync(await shop.GetPodsAsync());
        await shop.WaitForPodsAsync(3);
        Assert.Equal(2, shop.Log.Split("its stored objects are lost and must be recreated").Length - 1);
    }

    [Fact]
    public async Task Template_KeepsItsJobs_ThroughARollout_AndThroughScalingToZeroAndBack()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(KubernetesShop.StatefulSet, program: "Swarm.Overload.Host");
        await shop.WaitForPodsAsync(3);
        await shop.UntilAsync("the service responds", async () => await shop.GetAsync("trial?state=Waiting") == "0");
        await shop.PostAsync("trial?count=100&delay=1.00:00:00");
        await ExpectAsync("Waiting", 100);

        await shop.Lab.RunAsync("kubectl rollout restart statefulset/shop && kubectl rollout status statefulset/shop --timeout 5m");
        await shop.WaitForPodsAsync(3);
        await ExpectAsync("Waiting", 100);

        await shop.Lab.RunAsync("kubectl scale statefulset/shop --replicas 0");
        await shop.UntilAsync("all pods have ended", async () => await shop.GetPodsAsync() is [""]);
        await shop.Lab.RunAsync("kubectl scale statefulset/shop --replicas 3");
        await shop.WaitForPodsAsync(3);
        await ExpectAsync("Waiting", 100);

        // The first hundred are duplicates of the waiting jobs.
        await shop.PostAsync("trial?count=110");
        await ExpectAsync("Succeeded", 10);

        Task ExpectAsync(string state, int count) =>
            shop.UntilAsync($"{count} jobs are {state}", async () => await shop.GetAsync($"trial?state={state}") == $"{count}");
    }

    [Fact]
    public async Task StatefulSet_ShrinksFromFiveToThree_RollsOut_AndSurvivesTheLossOfAllPods()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(
            KubernetesShop.StatefulSet.Replace("replicas: 3", "replicas: 5", StringComparison.Ordinal)
        );
        await shop.OpenAsync(pods: 5);

        await shop.ChangeAsync("kubectl scale statefulset/shop --replicas 3");
        await shop.ChangeAsync("kubectl rollout restart statefulset/shop && kubectl rollout status statefulset/shop --timeout 5m");
        Assert.Empty(shop.FailedRequests);
        await shop.ChangeAsync("kubectl delete pods --all");
        await shop.KillAsync(await shop.GetPodsAsync());
        await shop.WaitForPodsAsync(3);

        await shop.CloseAsync(allowsFailedRequests: true);
    }

    [Fact]
    public async Task StatefulSet_StartsItsPodsInOrder_TheLogNamesTheSetting()
    {
        await using KubernetesShop shop = await KubernetesShop.StartAsync(
            KubernetesShop.StatefulSet.Replace("Parallel", "OrderedReady", StringComparison.Ordinal)
        );

        await shop.UntilAsync("the first pod waits", () =>
            Task.FromResult(shop.Log.Contains("podManagementPolicy", StringComparison.Ordinal))
        );

        await shop.UntilAsync("the probe fails", async () => await shop.GetFromPodAsync("shop-0", "health/ready") == "not ready\n");
    }

    // An interrupted join leaves an unnamed node behind for longer than this test waits.
    private static Task AssertNodesAsync(KubernetesShop shop, int count) =>
        shop.UntilAsync("only the present pods are nodes", async () =>
            (await shop.SwarmctlAsync(shop.FindLeader(), "node ls")).AsSpan().Count(" shop-") == count
        );
}

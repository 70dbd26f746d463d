// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Compose;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the <c>swarmctl stack</c> commands against a manager.</summary>
public sealed class StackCommandTests : IDisposable
{
    private const string File = """
        services:
          web: { image: "nginx:1", secrets: [pw], deploy: { replicas: 0 } }
          agent: { image: busybox, deploy: { mode: global } }
        secrets: { pw: { file: pw.txt } }
        """;

    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-stack-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public async Task Deploy_FileThatChanges_ChangesOnlyWhatIsNeeded()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", File);
        Write("pw.txt", "one");

        Assert.Equal(
            "Creating network st_default\nCreating secret st_pw\nCreating service st_web\nCreating service st_agent\n",
            (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded().Output
        );
        Assert.Equal(
            "Stack st has not changed\n",
            (await manager.CtlAsync("stack", "up", "--compose-file", path, "st")).Succeeded().Output
        );

        Write("c.yml", File.Replace("busybox", "busybox:2", StringComparison.Ordinal));
        Assert.Equal(
            $"Updating service st_agent (id: {IdOf(manager, "st_agent")})\n",
            (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded().Output
        );
    }

    // Secret data is immutable, so the stack uses a new version.
    [Fact]
    public async Task Deploy_NewDataOfASecret_UpdatesItsServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", File);
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        string first = Assert.Single(manager.Writer.Committed.All<Secret>()).Id;

        Write("pw.txt", "two");
        string output = (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded().Output;

        Assert.Equal($"Updating secret st_pw (id: {first})\nUpdating service st_web (id: {IdOf(manager, "st_web")})\n", output);
        Service web = manager.Writer.Committed.Get<Service>(IdOf(manager, "st_web"))!;
        Secret used = manager.Writer.Committed.Get<Secret>(Assert.Single(web.Spec.Task.Container.Secrets).SecretId)!;
        Assert.Equal(("st_pw.v2", "two"), (used.Spec.Annotations.Name, used.Spec.Data.ToStringUtf8()));
        Assert.Equal("Stack st has not changed\n", (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded().Output);
    }

    // The second version's name is longer than the first's.
    [Fact]
    public async Task Deploy_NewDataOfASecretWithALongName_SaysWhatToDo()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string key = new('k', 61);
        string path = Write(
            "c.yml",
            File.Replace("pw:", key + ":", StringComparison.Ordinal).Replace("[pw]", $"[{key}]", StringComparison.Ordinal)
        );
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();

        Write("pw.txt", "two");
        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "st");

        Assert.Equal(1, result.Exit);
        MessageAssert.Mentions(result.Error, $"st_{key}.v2", "64 characters");
    }

    [Fact]
    public async Task Deploy_PruneAndDryRun_ShowAndRemoveOldServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", Write("c.yml", File), "st")).Succeeded();
        string smaller = Write("c.yml", "services: { agent: { image: busybox, deploy: { mode: global } } }");

        Assert.Equal("Stack st has not changed\n", (await manager.CtlAsync("stack", "deploy", "-c", smaller, "st")).Succeeded().Output);
        const string Removed = "Removing service st_web\nRemoving secret st_pw\n";
        Assert.Equal(
            Removed.Replace("Removing", "Would remove", StringComparison.Ordinal),
            (await manager.CtlAsync("stack", "deploy", "-c", smaller, "--prune", "--dry-run", "st")).Succeeded().Output
        );
        Assert.Equal(2, manager.Writer.Committed.Count<Service>());
        Assert.Equal(Removed, (await manager.CtlAsync("stack", "deploy", "-c", smaller, "--prune", "st")).Succeeded().Output);
        Assert.Equal((1, 0), (manager.Writer.Committed.Count<Service>(), manager.Writer.Committed.Count<Secret>()));
    }

    // If the update fails, the service rolls back to its previous spec, which needs the secret.
    [Fact]
    public async Task Deploy_PruneWhileAServiceIsUpdated_KeepsWhatItUsedBefore()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Write("pw.txt", "one");
        string path = Write("c.yml", "services: { web: { image: nginx, secrets: [pw] } }\nsecrets: { pw: { file: pw.txt } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();

        Write("c.yml", "services: { web: { image: nginx } }");
        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "--prune", "st");

        Assert.Equal(0, result.Exit);
        MessageAssert.Mentions(result.Error, "Warning:", "st_pw", "kept", "st_web", "still updating");
        Assert.Equal(1, manager.Writer.Committed.Count<Secret>());

        // With no tasks, the update completes immediately.
        Write("c.yml", "services: { web: { image: nginx, deploy: { replicas: 0 } } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "--prune", "--wait", "st")).Succeeded();
        Assert.Equal(0, manager.Writer.Committed.Count<Secret>());
    }

    [Fact]
    public async Task Deploy_DryRunWithNewDataOfAConfig_ListsTheServiceThatUsesIt()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write(
            "c.yml",
            "services: { web: { image: nginx, configs: [page] }, db: { image: pg } }\nconfigs: { page: { file: ./page.html } }"
        );
        Write("page.html", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();

        Write("page.html", "two");
        string planned = (await manager.CtlAsync("stack", "deploy", "-c", path, "--dry-run", "st")).Succeeded().Output;

        string done = (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded().Output;
        Assert.Equal(
            done.Split('\n', StringSplitOptions.RemoveEmptyEntries)
                .Select(static line => $"Would update {string.Join(' ', line.Split(' ')[1..3])}"),
            planned.Split('\n', StringSplitOptions.RemoveEmptyEntries)
        );
        Assert.Contains("Would update service st_web", planned, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DryRun_ServiceScaledByHand_NamesTheReplicaCounts()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { web: { image: nginx } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        (await manager.CtlAsync("service", "scale", "--detach", "st_web=0")).Succeeded();

        string planned = (await manager.CtlAsync("stack", "deploy", "-c", path, "--dry-run", "st")).Succeeded().Output;

        MessageAssert.Mentions(planned, "st_web", "from 0 to 1");
    }

    [Theory]
    [InlineData("--prune", 1)]
    [InlineData("--allow-two-writers", 2)]
    public async Task Deploy_RenamedDatabase_IsRejected_UntilAFlagDecides(string flag, int services)
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { db: { image: postgres, volumes: ['rows:/data'] } }\nvolumes: { rows: {} }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        Write("c.yml", "services: { pg: { image: postgres, volumes: ['rows:/data'] } }\nvolumes: { rows: {} }");

        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).FailedWith("st_pg would write to the volume st_rows alongside st_db");
        Assert.Equal(1, manager.Writer.Committed.Count<Service>());
        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, flag, "st");

        Assert.Equal((0, services), (result.Exit, manager.Writer.Committed.Count<Service>()));
        Assert.Equal(services == 2, result.Error.Contains("will both write", StringComparison.Ordinal));
    }

    // The cluster matches the file, even though the service's last update failed.
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Deploy_UnchangedServiceAfterARollback_RemovesTheFailure(bool usesFile)
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { web: { image: nginx, deploy: { replicas: 0 } } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        Service web = manager.Writer.Committed.Get<Service>(IdOf(manager, "st_web"))!.Clone();
        web.UpdateStatus = new UpdateStatus { State = UpdateStatus.Types.UpdateState.RollbackCompleted, Message = "rollback completed" };
        await manager.Writer.SubmitAsync("test", tx => tx.Update(web), TestContext.Current.CancellationToken);

        string[] command = usesFile ? ["stack", "deploy", "-c", path, "st"] : ["service", "update", "st_web", "--replicas", "0"];
        (await manager.CtlAsync([.. command, "--wait"])).Succeeded();

        Service after = manager.Writer.Committed.Get<Service>(web.Id)!;
        Assert.Equal((ServicePhase.Converged, web.Spec.Task), (ServiceProgress.Of(after, []).Phase, after.Spec.Task));
    }

    [Fact]
    public async Task Deploy_SeveralServicesDoNotRun_NamesAllAfterOneTimeLimit()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { a: { image: nginx }, b: { image: nginx }, c: { image: nginx } }");
        DateTimeOffset start = manager.Time.GetUtcNow();

        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "--wait", "--wait-timeout", "100s", "st");

        Assert.Equal(1, result.Exit);
        Assert.All((string[])["st_a", "st_b", "st_c"], name =>
            Assert.Contains($"Error: service {name}: 0/1 tasks are running after", result.Error, StringComparison.Ordinal)
        );

        // The clock is simulated. A separate timeout per service would take 300 seconds.
        Assert.InRange(manager.Time.GetUtcNow() - start, TimeSpan.FromSeconds(100), TimeSpan.FromSeconds(299));
    }

    [Fact]
    public async Task Deploy_OneServiceCanNeverRun_DoesNotWaitForTheOthers()
    {
        await using TestManager manager = await TestManager.StartAsync();
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        string path = Write("c.yml", "services: { a: { image: nginx }, b: { image: nginx, privileged: true, deploy: { mode: global } } }");

        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "--wait", "--wait-timeout", "100000h", "st");

        Assert.Equal(1, result.Exit);
        Assert.Contains("--allow-privileged", result.Error, StringComparison.Ordinal);
        Assert.DoesNotContain("st_a", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deploy_ServiceFailsAndPortsOfAnotherCannotBeChecked_NamesBoth()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { a: { image: nginx }, b: { image: nginx, deploy: { replicas: 0 } } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        string[] ids = [IdOf(manager, "st_a"), IdOf(manager, "st_b")];
        DateTimeOffset start = manager.Time.GetUtcNow();
        Task<CtlResult> deploy = manager.CtlAsync("stack", "deploy", "-c", path, "--wait", "--wait-timeout", "100000h", "st");

        // The clock is simulated. Service b converges after a second, and service a fails only when it is removed.
        await Eventually.TrueAsync(() => manager.Time.GetUtcNow() > start.AddHours(5));
        await manager.Client.Services.RemoveAsync(ids[1], TestContext.Current.CancellationToken);
        await manager.Client.Services.RemoveAsync(ids[0], TestContext.Current.CancellationToken);
        CtlResult result = await deploy;

        Assert.Equal(1, result.Exit);
        Assert.All(ids, id => Assert.Contains(id, result.Error, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Wait_SeveralServicesDoNotRun_NamesAllInOneError()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Stack stack = ComposeFile.Parse("st", "services: { a: { image: nginx }, b: { image: nginx } }", new ComposeOptions());
        StackDeployment deployment = await manager.Client.DeployStackAsync(stack, cancellationToken: TestContext.Current.CancellationToken);

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
            deployment.WaitAsync(cancellationToken: TestContext.Current.CancellationToken)
        );

        Assert.Equal(SwarmErrorCode.DeadlineExceeded, error.Code);
        Assert.Contains("service st_a: 0/1 tasks are running", error.Message, StringComparison.Ordinal);
        Assert.Contains("service st_b: 0/1 tasks are running", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deploy_ImageWasUpdatedByAnotherCommand_ReturnsToTheFile()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { web: { image: 'nginx:2' } }");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        (await manager.CtlAsync("service", "update", "st_web", "--image", "nginx:1")).Succeeded();

        string output = (await manager.CtlAsync("stack", "deploy", "-c", path, "--resolve-image", "never", "st")).Succeeded().Output;

        Assert.StartsWith("Updating service st_web", output, StringComparison.Ordinal);
        Assert.Equal("nginx:2", manager.Writer.Committed.Get<Service>(IdOf(manager, "st_web"))!.Spec.Task.Container.Image);
    }

    [Fact]
    public async Task Deploy_PartFails_SaysThatAPartIsDeployed()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { web: { image: nginx, ports: ['4789:80/udp'] } }");

        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", path, "st");

        Assert.Equal(1, result.Exit);
        Assert.Contains("Stack st was only partially deployed", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deploy_NewConfigDuringACanary_ChangesNothing()
    {
        await using TestManager manager = await TestManager.StartAsync();
        const string File = """
            services: { web: { image: nginx, configs: [site], deploy: { labels: { swarm.update.canary: 1 } } } }
            configs: { site: { file: site.conf } }
            """;
        string[] deploy = ["stack", "deploy", "-c", Write("c.yml", File), "st"];
        foreach (string release in (string[])["1", "2"])
        {
            Write("site.conf", release);
            (await manager.CtlAsync(deploy)).Succeeded();
        }

        var waits = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Updating,
            Message = StatusText.Create(StatusReason.CanariesAwaitingPromotion),
        };
        await manager.WriteAsync(tx => tx.Update(tx.GetByName<Service>("st_web")!.WithUpdateStatus(waits)));
        Write("site.conf", "3");

        (await manager.CtlAsync([.. deploy, "--dry-run"])).FailedWith("canaries are awaiting promotion");
        (await manager.CtlAsync(deploy)).FailedWith("canaries are awaiting promotion");
        Assert.Equal(2, manager.Writer.Committed.All<Config>().Count());
    }

    [Theory]
    [InlineData("office", "st_office")]
    [InlineData("st_office", "st_office")]
    [InlineData("none", "none")]
    public void CertificateLabel_KeyOfASecret_BecomesItsName(string label, string name)
    {
        string file = $$"""
            services:
              web: { image: nginx, deploy: { labels: { swarm.gateway.host: a.example, swarm.gateway.certificate: {{label}} } } }
            secrets: { office: { file: office.pem }, none: { file: none } }
            """;

        Stack stack = ComposeFile.Parse("st", file, new ComposeOptions { ReadFile = static _ => [1] });

        Assert.Equal(name, stack.Services[0].Annotations.Labels[GatewayLabels.Certificate]);
    }

    [Fact]
    public async Task Deploy_BundleOfDocker112_CreatesItsServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("shop.dab", """{ "Version": "0.1", "Services": { "web": { "Image": "nginx:1", "Networks": ["front"] } } }""");

        Assert.Equal(
            "Creating network st_front\nCreating service st_web\n",
            (await manager.CtlAsync("stack", "deploy", "--bundle-file", path, "st")).Succeeded().Output
        );
    }

    [Fact]
    public async Task Deploy_MissingExternalObject_ChangesNothing()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", "services: { web: { image: nginx, networks: [front] } }\nnetworks: { front: { external: true } }");

        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).FailedWith(
            "stack st needs the network front, but it does not exist: create it, or remove external: true from the file"
        );

        Assert.Equal(0, manager.Writer.Committed.Count<Service>());
    }

    [Fact]
    public async Task Deploy_WrongOrUnusualFile_ReportsTheLine()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string wrong = Write("wrong.yml", "services:\n  web: { imagee: nginx }\n");
        string unusual = Write("unusual.yml", "services:\n  web: { image: nginx, build: . }\n");

        (await manager.CtlAsync("stack", "deploy", "-c", wrong, "st")).FailedWith(
            $"{wrong}:2: services.web.imagee is not a valid Compose key"
        );
        (await manager.CtlAsync("stack", "deploy", "st")).FailedWith("specify a Compose file, such as --compose-file compose.yml");
        CtlResult result = await manager.CtlAsync("stack", "deploy", "-c", unusual, "st");

        Assert.Equal(0, result.Exit);
        Assert.StartsWith($"Warning: {unusual}:2: services.web.build: this key is ignored", result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task DeployAndUpdate_StickyProcessWithAPublishedPort_PrintAWarning()
    {
        await using TestManager manager = await TestManager.StartAsync();
        (await manager.CtlAsync("network", "create", "--ingress", "ingress")).Succeeded();
        string path = Write(
            "c.yml",
            "services: { web: { x-swarm-process: /bin/web, ports: ['8080:80'], deploy: { labels: { swarm.gateway.path: /, swarm.gateway.sticky: 'true' } } } }"
        );
        const string Warning = "Warning: swarm.gateway.sticky cannot pin a browser to one task of service st_web";

        CtlResult deployed = await manager.CtlAsync("stack", "deploy", "-c", path, "st");
        CtlResult updated = await manager.CtlAsync("service", "update", "st_web", "--replicas", "2");

        Assert.Contains(Warning, deployed.Error, StringComparison.Ordinal);
        Assert.Contains(Warning, updated.Error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Lists_OfStacks_ShowTheirServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", Write("c.yml", File), "st")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "other", "--image", "busybox")).Succeeded();

        Assert.Equal("Name  Services\n----  --------\nst    2\n", (await manager.CtlAsync("stack", "ls")).Succeeded().Output);
        Assert.Equal("st has 2\n", (await manager.CtlAsync("stack", "ls", "--format", "{{.Name}} has {{.Services}}")).Succeeded().Output);
        Assert.Contains(
            "\"services\": 2",
            (await manager.CtlAsync("stack", "ls", "--format", "json")).Succeeded().Output,
            StringComparison.Ordinal
        );
        Assert.Equal("st\t2 services\n", (await manager.CtlAsync("__complete", "--", "stack", "rm", "")).Succeeded().Output);
        Assert.Equal(
            ["st_agent", "st_web"],
            (await manager.CtlAsync("stack", "services", "st", "--format", "{{.Name}}")).Succeeded().Output.Split('\n')[..^1].Order()
        );
        Assert.StartsWith("ID  Name", (await manager.CtlAsync("stack", "ps", "st")).Succeeded().Output, StringComparison.Ordinal);
        (await manager.CtlAsync("stack", "ps", "no")).FailedWith("nothing found in stack: no");
        Assert.Equal((0, "", "Nothing found in stack: no\n"), Flatten(await manager.CtlAsync("stack", "services", "no")));
    }

    [Fact]
    public async Task Remove_Stack_RemovesAllItsObjects()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("c.yml", File);
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", path, "st")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "other", "--image", "busybox")).Succeeded();

        CtlResult result = await manager.CtlAsync("stack", "rm", "st", "no");

        Assert.Equal(
            (
                0,
                "Removing service st_agent\nRemoving service st_web\nRemoving secret st_pw\nRemoving network st_default\n",
                "Nothing found in stack: no\n"
            ),
            Flatten(result)
        );
        Assert.Equal("other", Assert.Single(manager.Writer.Committed.All<Service>()).Spec.Annotations.Name);
        Assert.Equal(0, manager.Writer.Committed.Count<Secret>());
    }

    [Fact]
    public async Task Remove_ObjectInUse_RemovesTheOthersAndFails()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Write("pw.txt", "one");
        (await manager.CtlAsync("stack", "deploy", "-c", Write("c.yml", File), "st")).Succeeded();
        (await manager.CtlAsync("service", "create", "--name", "other", "--image", "busybox", "--secret", "st_pw")).Succeeded();

        CtlResult result = await manager.CtlAsync("stack", "rm", "--detach=false", "st");

        Assert.Equal(1, result.Exit);
        Assert.StartsWith("Error: some objects in stack st were not removed: ", result.Error, StringComparison.Ordinal);
        Assert.Equal(1, manager.Writer.Committed.Count<Service>());
        Assert.DoesNotContain(manager.Writer.Committed.All<Network>(), static n => n.Spec.Annotations.Name == "st_default");
    }

    [Fact]
    public async Task Remove_SeveralStacksWithErrors_ReportsEachErrorInALine()
    {
        await using TestManager manager = await TestManager.StartAsync();
        Write("pw.txt", "one");
        string path = Write("c.yml", File);
        foreach (string stack in (string[])["one", "two"])
        {
            (await manager.CtlAsync("stack", "deploy", "-c", path, stack)).Succeeded();
            (
                await manager.CtlAsync("service", "create", "--name", $"{stack}-user", "--image", "busybox", "--secret", $"{stack}_pw")
            ).Succeeded();
        }

        CtlResult result = await manager.CtlAsync("stack", "rm", "one", "two");

        Assert.Equal(1, result.Exit);
        string[] lines = result.Error.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        Assert.Equal(2, lines.Length);
        Assert.StartsWith("Error: some objects in stack one were not removed: ", lines[0], StringComparison.Ordinal);
        Assert.StartsWith("Error: some objects in stack two were not removed: ", lines[1], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Config_SeveralFiles_PrintsTheMergedFile()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string first = Write("a.yml", "services: { web: { image: 'nginx:${WEB_TAG}' } }");
        string second = Write("b.yml", "services: { web: { user: www } }");
        string variables = Write("tags.env", "WEB_TAG=3\n");

        Assert.Equal(
            "services:\n  web:\n    image: nginx:3\n    user: www\n",
            (await manager.CtlAsync("stack", "config", "-c", first, "-c", second, "--env-file", variables)).Succeeded().Output
        );
        Assert.Contains(
            "nginx:${WEB_TAG}",
            (await manager.CtlAsync("stack", "config", "-c", first, "--skip-interpolation")).Succeeded().Output,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Config_Profile_SelectsItsServices()
    {
        await using TestManager manager = await TestManager.StartAsync();
        string path = Write("p.yml", "services: { web: { image: nginx }, shell: { image: busybox, profiles: [debug] } }");

        Assert.DoesNotContain(
            "busybox",
            (await manager.CtlAsync("stack", "config", "-c", path)).Succeeded().Output,
            StringComparison.Ordinal
        );
        Assert.Contains(
            "busybox",
            (await manager.CtlAsync("stack", "config", "-c", path, "--profile", "debug")).Succeeded().Output,
            StringComparison.Ordinal
        );
    }

    private static (int Exit, string Output, string Error) Flatten(CtlResult result) => (result.Exit, result.Output, result.Error);

    private static string IdOf(TestManager manager, string name) =>
        manager.Writer.Committed.All<Service>().Single(s => s.Spec.Annotations.Name == name).Id;

    private string Write(string name, string text)
    {
        string path = Path.Combine(_directory, name);
        System.IO.File.WriteAllText(path, text);
        return path;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose.Tests;

/// <summary>Checks each service key against the part of the spec that it sets.</summary>
public sealed class ServiceConversionTests
{
    [Theory]
    [InlineData("command: sh -c 'echo \"a  b\"'", """{"task":{"container":{"args":["sh","-c","echo \"a  b\""]}}}""")]
    [InlineData("environment: { B: 2, A: x=y }", """{"task":{"container":{"env":["A=x=y","B=2"]}}}""")]
    [InlineData("environment: [B=2, TAG, MISSING, C=]", """{"task":{"container":{"env":["B=2","C=","MISSING","TAG=1.27"]}}}""")]
    [InlineData("environment:\n  TAG:\n  ON: true", """{"task":{"container":{"env":["ON=true","TAG=1.27"]}}}""")]
    [InlineData("labels: [a=1, b]", """{"task":{"container":{"labels":{"a":"1","b":""}}}}""")]
    [InlineData("init: false", """{"task":{"container":{"init":false}}}""")]
    [InlineData("tty: true\nstdin_open: yes\nread_only: on", """{"task":{"container":{"tty":true,"openStdin":true,"readOnly":true}}}""")]
    [InlineData(
        "extra_hosts: ['db:10.0.0.5', 'gate=host-gateway', 'six:[::1]']",
        """{"task":{"container":{"hosts":["10.0.0.5 db","host-gateway gate","::1 six"]}}}"""
    )]
    public void Container_Key_SetsItsPart(string yaml, string json) => Assert.Equal(ExpectedSpec.With(json), Composed.Service(yaml));

    [Theory]
    [InlineData(
        "cap_add: [net_admin, CAP_SYS_TIME]\ncap_drop: [sys_time, chown]",
        """{"task":{"container":{"capabilityAdd":["CAP_NET_ADMIN","CAP_SYS_TIME"],"capabilityDrop":["CAP_CHOWN"]}}}"""
    )]
    [InlineData("cap_drop: [chown, all]", """{"task":{"container":{"capabilityDrop":["ALL"]}}}""")]
    [InlineData(
        "ulimits:\n  nproc: 64\n  nofile: { soft: 1024, hard: 2048 }",
        """{"task":{"container":{"ulimits":[{"name":"nofile","soft":1024,"hard":2048},{"name":"nproc","soft":64,"hard":64}]}}}"""
    )]
    [InlineData(
        "security_opt: ['no-new-privileges:true', 'label=type:svirt_t']",
        """{"task":{"container":{"privileges":{"noNewPrivileges":true,"selinuxContext":{"type":"svirt_t"}}}}}"""
    )]
    [InlineData(
        "healthcheck:\n  test: curl localhost\n  interval: 10s\n  retries: 3",
        """
            {"task":{"container":{"healthcheck":{"test":["CMD-SHELL","curl localhost"],"interval":"10s","timeout":"0s","retries":3,
            "startPeriod":"0s","startInterval":"0s"}}}}
            """
    )]
    [InlineData(
        "secrets: [pw, { source: key, target: /k, uid: 5, mode: 0400 }]",
        """
            {"task":{"container":{"secrets":[{"secretName":"key","file":{"name":"/k","uid":"5","gid":"0","mode":256}},
            {"secretName":"st_pw","file":{"name":"pw","uid":"0","gid":"0","mode":292}}]}}}
            """
    )]
    public void Container_SecurityAndFiles_AreComplete(string yaml, string json) =>
        Assert.Equal(ExpectedSpec.With(json), Composed.Service(yaml));

    [Theory]
    [InlineData("volumes: ['old:/old']", """{"type":"VOLUME","source":"old-data","target":"/old","volumeOptions":{}}""")]
    [InlineData(
        "volumes: [{ source: nfs, target: /n, volume: { subpath: a } }]",
        """
            {"type":"VOLUME","source":"st_nfs","target":"/n","volumeOptions":{"subpath":"a","labels":{"com.docker.stack.namespace":"st","tier":"db"},
            "driverConfig":{"name":"local","options":{"type":"nfs"}}}}
            """
    )]
    [InlineData(
        "volumes: ['~/k:/k:rshared']",
        """{"type":"BIND","source":"/home/ann/k","target":"/k","bindOptions":{"propagation":"RSHARED"}}"""
    )]
    [InlineData(
        "volumes: [{ type: bind, source: /a, target: /b, bind: { create_host_path: true } }]",
        """{"type":"BIND","source":"/a","target":"/b","bindOptions":{"createmountpoint":true}}"""
    )]
    [InlineData("tmpfs: '/run:size=1m,ro'", """{"type":"TMPFS","target":"/run","readonly":true,"tmpfsOptions":{"sizeBytes":1048576}}""")]
    [InlineData(
        "volumes: [{ type: cluster, source: 'group:fast', target: /d }]",
        """{"type":"CLUSTER","source":"group:fast","target":"/d"}"""
    )]
    public void Mount_AnyForm_BecomesTheSameMount(string yaml, string json) =>
        Assert.Equal(ExpectedSpec.With("""{"task":{"container":{"mounts":[""" + json + "]}}}"), Composed.Service(yaml));

    [Theory]
    [InlineData("deploy: { mode: global-job }", """{"globalJob":{}}""")]
    [InlineData("deploy: { update_config: {} }", """{"update":{"parallelism":1,"delay":"0s"}}""")]
    [InlineData(
        "deploy:\n  update_config: { parallelism: 0, delay: 5s, monitor: 1m, max_failure_ratio: 0.5, failure_action: rollback, order: start-first }",
        """{"update":{"delay":"5s","monitor":"60s","maxFailureRatio":0.5,"failureAction":"ROLLBACK","order":"START_FIRST"}}"""
    )]
    [InlineData(
        "deploy: { rollback_config: { failure_action: continue } }",
        """{"rollback":{"parallelism":1,"delay":"0s","failureAction":"CONTINUE"}}"""
    )]
    [InlineData("deploy: { restart_policy: {} }\nrestart: no", """{"task":{"restart":{"condition":"ANY"}}}""")]
    [InlineData(
        "deploy: { resources: { limits: { cpus: 0.5, memory: 50M, pids: 9 }, reservations: { memory: 8m } } }",
        """
            {"task":{"container":{"pidsLimit":9},"resources":{"limits":{"nanoCpus":500000000,"memoryBytes":52428800},"reservations":{"memoryBytes":8388608}}}}
            """
    )]
    [InlineData(
        "cpus: 2\nmem_limit: 1g\npids_limit: -1\nmem_reservation: 16m",
        """{"task":{"resources":{"limits":{"nanoCpus":2000000000,"memoryBytes":1073741824},"reservations":{"memoryBytes":16777216}}}}"""
    )]
    public void Deploy_Key_SetsItsPart(string yaml, string json) => Assert.Equal(ExpectedSpec.With(json), Composed.Service(yaml));

    // The scheduler ignores such preferences, as in Docker.
    [Theory]
    [InlineData("node.id", true)]
    [InlineData("zone", true)]
    [InlineData("engine.labels.rack", false)]
    public void Preference_WithoutALabel_IsAcceptedWithAWarning(string attribute, bool isReported)
    {
        Stack stack = Composed.ReadService($"deploy: {{ placement: {{ preferences: [{{ spread: {attribute} }}] }} }}");

        Assert.Equal(attribute, Assert.Single(stack.Services[0].Task.Placement.Preferences).Spread.SpreadDescriptor);
        Assert.Equal(
            isReported,
            stack.Warnings.Any(static w => w.Message.Contains("this preference has no effect", StringComparison.Ordinal))
        );
    }

    [Theory]
    [InlineData(
        "ports: ['8080:80', 53/udp]",
        """{"endpoint":{"ports":[{"protocol":"UDP","targetPort":53},{"targetPort":80,"publishedPort":8080}]}}"""
    )]
    [InlineData(
        "ports: [{ target: 80, published: 8080, mode: host, protocol: tcp, app_protocol: http }]",
        """{"endpoint":{"ports":[{"targetPort":80,"publishedPort":8080,"publishMode":"HOST"}]}}"""
    )]
    public void Ports_AnyForm_ArePublished(string yaml, string json) => Assert.Equal(ExpectedSpec.With(json), Composed.Service(yaml));

    [Theory]
    [InlineData("networks: [shared, back]", "shared:web st_back:web")]
    [InlineData("networks: { back: { aliases: [db, sql] } }", "st_back:db,sql,web")]
    [InlineData("networks: [host]", "host:")]
    [InlineData("networks: [default]", "st_default:web")]
    public void Networks_OfAService_AreOrderedByName(string yaml, string expected) =>
        Assert.Equal(
            expected,
            string.Join(' ', Composed.Service(yaml).Task.Networks.Select(static n => $"{n.Target}:{string.Join(',', n.Aliases)}"))
        );

    // Only the node knows whether "current" is a link.
    [Theory]
    [InlineData("/srv/data")]
    [InlineData("/srv/current/../data")]
    [InlineData("//var/run/docker.sock")]
    [InlineData("/run/desktop/mnt/host/c/data")]
    [InlineData("C:/srv/data")]
    [InlineData(@"C:\srv\data")]
    public void Mount_AbsoluteSource_IsNotChanged(string source)
    {
        ServiceSpec service = Composed.Service($"volumes: ['{source}:/a', {{ type: bind, source: '{source}', target: /b }}]");

        Assert.Equal([source, source], service.Task.Container.Mounts.Select(static m => m.Source));
    }

    [Fact]
    public void Mount_HomeWithoutTheVariable_IsTheFolderOfTheUser()
    {
        ComposeOptions options = Composed.With();
        options.Variables = new Dictionary<string, string>();

        Stack stack = ComposeFile.Parse("st", "services: { web: { image: nginx, volumes: ['~/k:/k'] } }", options);

        Assert.Equal(
            Environment.GetFolderPath(Environment.SpecialFolder.UserProfile) + "/k",
            stack.Services[0].Task.Container.Mounts[0].Source
        );
    }

    [Fact]
    public void Files_WithCrLf_GiveTheSameService()
    {
        const string Text =
            "services:\n  web:\n    image: nginx:${V}\n    env_file: web.env\n    command:\n      - |\n        cd /\n        ls\n";
        ServiceSpec Read(string end) =>
            Composed.Read(Text.ReplaceLineEndings(end), (".env", $"V=1{end}W=2{end}"), ("web.env", $"A=1{end}{end}B=\"2\"{end}")).Services[
                0
            ];

        Assert.Equal(Read("\n"), Read("\r\n"));
    }

    [Fact]
    public void SecurityOptions_SeccompProfile_IsReadFromItsFile()
    {
        ServiceSpec service = Composed.Service(
            "security_opt: ['seccomp:./profile.json']",
            ("profile.json", """{"defaultAction":"SCMP_ACT_ALLOW"}""")
        );

        Assert.Equal("""{"defaultAction":"SCMP_ACT_ALLOW"}""", service.Task.Container.Privileges.Seccomp.Profile.ToStringUtf8());
    }

    [Fact]
    public void EnvironmentFile_AndEnvironment_AreCombined()
    {
        const string File = "# comment\nA=1\nB=\"two\"\nC=a b # c\nTAG\nMISSING\nD=4 \n";

        Stack stack = Composed.ReadService(
            "env_file: [web.env, { path: other.env, required: false }]\nenvironment: { A: 9 }",
            ("web.env", File)
        );

        Assert.Equal(["A=9", "B=\"two\"", "C=a b # c", "D=4 ", "TAG=1.27"], stack.Services[0].Task.Container.Env);
        MessageAssert.EachMentions(
            stack.Warnings.Select(static w => w.ToString()),
            ["web.env:3", "quotes", "B"],
            ["web.env:4", "comment", "C"],
            ["web.env:7", "trailing spaces", "D"]
        );
    }

    [Theory]
    [InlineData("bridge", true)]
    [InlineData("overlay", false)]
    public void NetworkThatDoesNotConnectTheNodes_IsReported(string driver, bool isReported)
    {
        Stack stack = Composed.Read(
            $"services: {{ web: {{ image: nginx, networks: [back] }} }}\nnetworks: {{ back: {{ driver: {driver} }} }}"
        );

        Assert.Equal(driver, Assert.Single(stack.Networks).DriverConfig.Name);
        Assert.Equal(isReported, stack.Warnings.Any(static w => w.Message.Contains("only on the same node", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("/var/run/docker.sock:/var/run/docker.sock:ro", true)]
    [InlineData("/run/docker.sock:/var/run/docker.sock", false)]
    public void SocketOfTheEngine_IsReported(string volume, bool isReported)
    {
        Stack stack = Composed.ReadService($"volumes: ['{volume}']");

        Assert.Equal(isReported, stack.Warnings.Any(static w => w.Message.Contains("--docker-api", StringComparison.Ordinal)));
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Http.Json;
using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Swarm.Client;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>Real programs, which the default restrictions must not stop.</summary>
[Needs(TestMachine.SandboxPrograms)]
public sealed class OrdinaryProgramTests
{
    private const string Debian = "debian-minimal";

    private static readonly string Programs = Path.Combine(TestMachine.Repository, "artifacts/tools/programs");

    [Theory]
    [InlineData(null)]
    [InlineData("runsc")]
    public Task LanguagesBuildsAndPackages_Work(string? runtime) =>
        RunAsync(
            async lab =>
            {
                const string python =
                    "import multiprocessing as m, socket; socket.gethostbyname(socket.gethostname()); print(sum(m.Pool(2).map(abs, [40, -2])))";
                const string java =
                    "class A { public static void main(String[] a) throws Exception { java.net.InetAddress.getLocalHost(); System.out.println(42); } }";
                EmbeddedApplication app = await lab.StartApplicationAsync(await StartEngineAsync(lab));
                ContainerRunBuilder root = WithPrograms(RunBuilder.Image(Debian)).Container(c => c.Runtime(runtime));
                ContainerRunBuilder user = root.User("1000").Directory("/notebooks").InMemory("/notebooks");
                RunBuilder[] runs =
                [
                    user.Command("python", "-c", python),
                    user.Command("node", "-e", "console.log(+require('child_process').execSync('echo 42'))"),
                    user.File("A.java", java).Command("java", "A.java"),
                    user.File("a.c", "#include <stdio.h>\nint main() { puts(\"42\"); }").Command("sh", "-c", "make -s a && ./a"),
                    root.AllowPackageManagers().Command("sh", "-c", "apt-get install -y /opt/hello*.deb >&2 && hello -g 42"),
                ];
                foreach (RunBuilder run in runs)
                {
                    (await app.Client.RunAsync(run)).ExpectExit(0, "42\n");
                }
            },
            TestLimits.LongRun
        );

    // Like Alpine, this image has BusyBox and musl's dynamic loader, and no glibc.
    [Theory]
    [Needs("musl-gcc")]
    [InlineData(null)]
    [InlineData("runsc")]
    public Task MuslProgram_InAnImageWithoutGlibc_Works(string? runtime) =>
        RunAsync(async lab =>
        {
            const string source = """
                #include <netdb.h>
                #include <pwd.h>
                #include <stdio.h>
                #include <unistd.h>

                int main(void) {
                    char host[256];
                    if (gethostname(host, sizeof host) || !gethostbyname(host)) return 1;
                    puts(getpwuid(getuid())->pw_name);
                }
                """;
            await File.WriteAllTextAsync(lab.PathOf("program.c"), source);
            PrivateEngine engine = await lab.StartEngineAsync(new() { HasRuntimes = true });
            await GuestTests.ImportAsync(
                engine,
                $"""
                musl-gcc -o image/bin/program '{lab.PathOf("program.c")}'
                mkdir -p image/lib; cp -L /lib/ld-musl-*.so.1 image/lib
                tar -C image -c . | docker import - musl
                """
            );
            EmbeddedApplication app = await lab.StartApplicationAsync(engine);

            RunResult result = await app.Client.RunAsync(
                RunBuilder.Image("musl").Command("program").User("nobody").Container(c => c.Runtime(runtime))
            );

            result.ExpectExit(0, "nobody\n");
        });

    [Fact]
    public Task JupyterLab_ThroughTheProxy_StartsAKernelAndRunsACell() =>
        RunAsync(
            static async lab =>
            {
                ApplicationProcess app = lab.Add(new ApplicationProcess(lab, "web", await StartEngineAsync(lab)));
                await app.StartAsync();
                string[] arguments = ["lab", "--port=80", "--IdentityProvider.token=", "--ServerApp.allow_remote_access=True"];
                ContainerSandboxBuilder jupyter = WithPrograms(Sandbox.Image(Debian))
                    .User("1000")
                    .Directory("/notebooks")
                    .Env("HOME", "/notebooks");
                await app.Client.Sandboxes.GetOrCreateAsync("echo", jupyter.Command("jupyter", arguments).ReadyOnPort(80));
                var cookies = new CookieContainer();
                using var handler = new SocketsHttpHandler { CookieContainer = cookies, UseProxy = false };
                using var http = new HttpClient(handler) { BaseAddress = new Uri($"http://{app.WebAddress}/echo/") };
                await http.GetStringAsync("lab");

                // JupyterLab's script searches the page's cookies like this, so it finds the name after the proxy's prefix.
                string token = Regex.Match(cookies.GetCookieHeader(http.BaseAddress), @"\b_xsrf=([^;]*)\b").Groups[1].Value;
                http.DefaultRequestHeaders.Add("X-XSRFToken", token);
                using HttpResponseMessage created = (await http.PostAsJsonAsync("api/kernels", new { })).EnsureSuccessStatusCode();
                string kernel = (string)JsonNode.Parse(await created.Content.ReadAsStringAsync())!["id"]!;

                using var socket = new ClientWebSocket { Options = { Proxy = null, Cookies = cookies } };
                await socket.ConnectAsync(new Uri($"ws://{app.WebAddress}/echo/api/kernels/{kernel}/channels"), default);
                const string cell = """
                    {"channel":"shell","header":{"msg_id":"1","msg_type":"execute_request","session":"s","username":"u","version":"5.3"},
                     "parent_header":{},"metadata":{},"content":{"code":"print('answer', 6 * 7)","silent":false}}
                    """;
                await socket.SendAsync(Encoding.UTF8.GetBytes(cell), WebSocketMessageType.Text, endOfMessage: true, default);
                byte[] buffer = new byte[65536];
                while (
                    !Encoding
                        .UTF8.GetString(buffer, 0, (await socket.ReceiveAsync(buffer, default)).Count)
                        .Contains("answer 42", StringComparison.Ordinal)
                )
                {
                    Assert.Equal(WebSocketState.Open, socket.State);
                }
            },
            TestLimits.LongRun
        );

    private static T WithPrograms<T>(T builder)
        where T : WorkloadBuilder, IContainerWorkload =>
        builder
            .Env("PATH", $"/usr/sbin:/usr/bin:{Programs}/conda/bin")
            .Container(static c => c.Bind($"{Programs}/conda", $"{Programs}/conda", readOnly: true));

    private static async Task<PrivateEngine> StartEngineAsync(SandboxLab lab)
    {
        PrivateEngine engine = await lab.StartEngineAsync(new() { HasRuntimes = true });
        await GuestTests.ImportAsync(engine, $"docker import '{Programs}/debian.tar' {Debian}");
        return engine;
    }
}

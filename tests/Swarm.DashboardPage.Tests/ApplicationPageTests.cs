// SPDX-License-Identifier: Apache-2.0
using Swarm.DashboardPage.Tests.Browsing;
using Swarm.DashboardPage.Tests.Simulation;

namespace Swarm.DashboardPage.Tests;

/// <summary>
/// Checks that common questions about an application take at most three clicks or one search to answer. These tests are read-only.
/// </summary>
[Level(TestLevel.Smoke)]
public sealed class ApplicationPageTests(FaultyShop shop) : IClassFixture<FaultyShop>
{
    private static readonly string[] Pages =
    [
        "",
        "queues",
        "failures",
        "schedules",
        "schedules/invoices",
        "keys",
        "hosts",
        "work/key%2Ftenant",
        "work/job%2Fexport",
        "work/job%2Fexport/running",
        "work/job%2Fsendmail/failed",
        "work/job%2Fsendmail/succeeded",
        "job/job%2Fsendmail/mail-317",
    ];

    [Fact]
    public async Task FirstPage_ShowsTheApplication_AndOnlyItsTabs()
    {
        await using Tab tab = await shop.OpenAsync();

        await tab.SeeAsync(".heading", "201 jobs succeeded. There are 500 failed jobs. 318 jobs are waiting, the oldest for");
        await tab.SeeAsync("[aria-label='Keys and locks']", "tenant");
        await tab.SeeAsync("[aria-label=Hosts]", "20 tenant");
        Assert.Equal(
            "Overview Queues Failures Schedules Keys Hosts",
            await tab.RunAsync<string>("() => [...document.querySelectorAll('nav.tabs a:not(.narrow)')].map(a => a.textContent).join(' ')")
        );
        Assert.Empty(
            await tab.RunAsync<string[]>(
                "() => performance.getEntriesByType('resource').map(r => r.name).filter(a => !a.startsWith(origin))"
            )
        );
    }

    [Fact]
    public async Task TheOneDifferentErrorAmong500_AndItsCustomer()
    {
        await using Tab tab = await shop.OpenAsync();

        await tab.SeeAsync("[aria-label='Failures'] tr", "499");
        await tab.ClickAsync("[aria-label='Failures'] a", "has no mailbox");

        await tab.SeeAsync("pre[aria-label=Arguments]", "customer-317@example.org");
        await tab.SeeAsync(".facts", "de-AT");
        await tab.SeeAsync("pre[aria-label=Error]", "System.FormatException");
        await tab.SeeAsync("pre[aria-label='Stack trace']", "Handlers.HandleAsync");
        await tab.SeeAsync("a[href^='https://traces.example/']", "View trace");
    }

    [Fact]
    public async Task WhyTheMailOfAnOrderHasFailed_WithOnlyTheKeyboard()
    {
        await using Tab tab = await shop.OpenAsync();
        await tab.SeeAsync(".heading");

        await tab.TypeAsync("/mail-42\n");

        await tab.SeeAsync(".heading", "The mail server did not accept order 42 in time.");
        await tab.SeeAsync("pre[aria-label=Arguments]", "customer-42@example.org");
    }

    [Fact]
    public async Task WhetherTheInvoicesHaveRun_AndForHowLong_InTheZoneOfTheReader()
    {
        await using Tab tab = await shop.OpenAsync();
        await tab.TravelAsync("Asia/Kolkata");

        await tab.SeeAsync("[aria-label='Upcoming'] tr", "took ");
        await tab.ClickAsync("[aria-label='Upcoming'] a", "invoices");

        await tab.SeeAsync(".heading", "Every day at 02:30 (Asia/Tokyo). Times are in your time zone");
        await tab.SeeAsync(".facts time", "23:00");
        await tab.SeeAsync("[aria-label='Recent runs'] tr", "manual run");
    }

    [Fact]
    public async Task WhichTenantCausesTheBacklog_AndWhyItsJobsWait()
    {
        await using Tab tab = await shop.OpenAsync();

        await tab.ClickAsync("[aria-label='Job kinds'] a", "export");
        await tab.SeeAsync("[aria-label='Backlog by partition'] tbody tr:first-child", "299");
        await tab.ClickAsync("[aria-label='Backlog by partition'] a", "globex");
        await tab.SeeAsync("[aria-label=Waiting] td", "partition");

        await tab.FillAsync("#find", "export:export-1\n");
        await tab.SeeAsync(".facts", "4,000 of 10,000 rows");
    }

    [Fact]
    public async Task FailedJobs_HavePages_AndAFilter()
    {
        await using Tab tab = await shop.OpenAsync("work/job%2Fsendmail/failed");
        await tab.SeeAsync("td a", "mail-");
        string first = await tab.RunAsync<string>("() => document.querySelector('td a').textContent");

        await tab.ClickAsync("a", "Next page");
        await tab.WaitAsync("other jobs are shown", $"(document.querySelector('td a')?.textContent ?? '{first}') !== '{first}'");
        await tab.FillAsync("input[name=error]", "MAILBOX\n");

        await tab.WaitAsync("one job is shown", "[...document.querySelectorAll('td a')].map(a => a.textContent).join() === 'mail-317'");
    }

    [Fact]
    [Level(TestLevel.Long)]
    public Task EachPage_OnADarkPhone_HasNoBarriers_AndFitsItsScreen() => CheckPagesAsync(isDarkPhone: true);

    [Fact]
    [Level(TestLevel.Long)]
    public Task EachPage_OnALaptop_HasNoBarriers_AndFitsItsScreen() => CheckPagesAsync(isDarkPhone: false);

    private async Task CheckPagesAsync(bool isDarkPhone)
    {
        await using Tab tab = await shop.OpenAsync(screen: isDarkPhone ? Screens.Phone : null, isDark: isDarkPhone);
        foreach (string page in Pages)
        {
            await tab.ShowAsync(page);
            await tab.SaveAsync(
                Path.Combine(Tool.Root, "artifacts", "dashboard", isDarkPhone ? "phone" : "laptop", $"{Array.IndexOf(Pages, page):00}.png")
            );

            Assert.Equal([page], [page, .. await tab.FindBarriersAsync(), .. tab.Errors]);
            Assert.Equal(
                (page, (isDarkPhone ? Screens.Phone : Screens.Laptop).Width),
                (page, await tab.RunAsync<int>("() => Math.max(innerWidth, document.documentElement.scrollWidth)"))
            );
        }
    }
}
